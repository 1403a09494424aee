# A periodic job that fails, and has one more try.
job "nightly" {
  type = "batch"

  periodic {
    crons            = ["30 3 1 1 *"]
    time_zone        = "Europe/Paris"
    prohibit_overlap = true
  }

  group "sweep" {
    restart {
      attempts = 1
      delay    = "1s"
      mode     = "fail"
    }

    reschedule {
      attempts = 0
    }

    task "sweep" {
      driver = "docker"
      user   = "nobody"

      config {
        image      = "busybox:1"
        entrypoint = ["/bin/sh", "-c"]
        args       = ["echo result: $(id -un) in $(pwd) keeps $DAYS days; sleep 2; exit 3"]
        work_dir   = "/tmp"
      }

      env {
        DAYS = 2 * 7
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
