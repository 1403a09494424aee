# A job that is dispatched with parameters. Each of its tasks prints one line.
job "report" {
  type = "batch"

  parameterized {
    meta_required = ["customer"]
    meta_optional = ["format"]
  }

  meta {
    format = "csv"
  }

  group "report" {
    count = 3

    restart {
      attempts = 0
    }

    reschedule {
      attempts = 0
    }

    task "print" {
      driver = "docker"

      config {
        image   = "busybox:1"
        command = "sh"
        args    = ["/local/print.sh", "part ${NOMAD_ALLOC_INDEX}", "${NOMAD_META_customer}"]
      }

      env {
        FILE = "report.${NOMAD_META_format}"
      }

      template {
        destination = "local/print.sh"
        data        = "echo \"result: $1 for $2 in $FILE\"; sleep 3\n" # Nomad can lose the output of a shorter task
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
