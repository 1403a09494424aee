# A site behind Traefik, whose page is made of templates, variables and the work of a prestart task.
variable "greeting" {
  type    = string
  default = "Hello"
}

variable "token" {
  type = string
}

locals {
  pages = { "a.txt" = "first", "b.txt" = upper("second") }
}

job "web" {
  datacenters = ["*"]

  constraint {
    attribute = "${attr.kernel.name}"
    value     = "linux"
  }

  meta {
    owner = "shop team"
  }

  group "site" {
    count = 2

    network {
      port "http" {}
    }

    update {
      min_healthy_time = "1s"
    }

    service {
      name     = "site"
      provider = "nomad"
      port     = "http"
      tags = [
        "traefik.enable=true",
        "traefik.http.routers.site.rule=Host(`shop.example`)",
      ]

      check {
        type     = "http"
        path     = "/a.txt"
        interval = "2s"
        timeout  = "1s"
      }
    }

    task "prepare" {
      driver = "docker"

      lifecycle {
        hook = "prestart"
      }

      config {
        image   = "busybox:1"
        command = "sh"
        args    = ["-c", "echo prepared > ${NOMAD_ALLOC_DIR}/data/state"]
      }
    }

    task "server" {
      driver = "docker"

      config {
        image   = "busybox:1"
        ports   = ["http"]
        command = "sh"
        args    = ["/local/start.sh", "${NOMAD_ALLOC_DIR}/data/state"]
        volumes = ["local/pages:/www"]
      }

      env {
        GREETING = "${var.greeting}, ${NOMAD_JOB_NAME}"
        TOKEN    = var.token
      }

      template {
        destination = "local/start.sh"
        data        = <<-EOT
          mkdir -p /site && cp /www/* /site
          echo "$GREETING|$TOKEN|$${MOTTO}|$NOMAD_META_owner|$(cat $1)" > /site/index.html
          exec httpd -f -h /site -p {{ env "NOMAD_PORT_http" }}
        EOT
      }

      template {
        destination = "secrets/site.env"
        env         = true
        data        = "MOTTO=\"task {{ env \"NOMAD_TASK_NAME\" }} # 1\" # a comment\n"
      }

      dynamic "template" {
        for_each = local.pages
        content {
          destination = "local/pages/${template.key}"
          data        = "${template.value} page of {{ env \"NOMAD_GROUP_NAME\" }}\n"
        }
      }

      resources {
        cpu    = 50
        memory = 32
      }
    }
  }
}
