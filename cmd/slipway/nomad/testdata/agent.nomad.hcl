# A system job with much that a rack does differently, or not at all.
job "Node_Agent" {
  type      = "system"
  node_pool = "edge"
  priority  = 80

  constraint {
    attribute = "${meta.rack}"
    operator  = "set_contains_any"
    value     = "a,b"
  }
  constraint {
    attribute = "${attr.kernel.version}"
    version   = ">= 5.10, < 7"
  }
  constraint {
    attribute = "${attr.platform.aws.instance-type}"
    value     = "t3.large"
  }
  affinity {
    attribute = "${attr.cpu.arch}"
    value     = "arm64"
    weight    = -20
  }

  group "agent" {
    network {
      port "metrics" { static = 9100 }
      port "admin" {
        static       = 9200
        host_network = "vpn"
      }
    }
    volume "state" {
      type   = "host"
      source = "agent-state"
    }
    weather { rain = true }

    task "agent" {
      driver       = "docker"
      kill_timeout = "20s"
      kill_signal  = "SIGINT"
      vault {}

      config {
        image        = "registry.example/agent:2"
        args         = ["--listen=${NOMAD_ADDR_metrics}", "--node=${node.unique.name}"]
        network_mode = "host"
        cap_add      = ["ipc_lock"]
        ulimit { nofile = "1024:4096" }
        auth {
          username = "robot"
          password = "not-in-the-manifest"
        }
        volumes = [
          "/var/run/docker.sock:/var/run/docker.sock",
          "/srv/cache:/cache",
          "local/agent.yml:/etc/agent.yml",
        ]
        mount {
          type   = "tmpfs"
          target = "/scratch"
        }
      }
      volume_mount {
        volume      = "state"
        destination = "/state"
      }
      template {
        destination = "local/agent.yml"
        data        = <<EOT
region: {{ key "agent/region" }}
{{- range service "db" }}
database: {{ .Address }}:{{ .Port }}
{{- end }}
EOT
      }
      template {
        destination = "secrets/env"
        env         = true
        data        = "{{ with secret \"kv/data/agent\" }}KEY={{ .Data.data.key | toJSON }}{{ end }}"
      }
      template {
        destination = "local/peers"
        data        = "{{ range nodes }}{{ .Node }}{{ end }}"
      }
      service {
        name = "agent"
        port = "metrics"
        tags = [
          "traefik.enable=true",
          "traefik.http.routers.agent.rule=Host(`ops.example`) && PathPrefix(`/agent`)",
          "traefik.http.routers.agent.middlewares=login@file",
        ]
        check {
          type     = "script"
          command  = "/bin/check"
          args     = ["--quick"]
          interval = "30s"
          timeout  = "5s"
          check_restart {
            limit = 4
            grace = "1m"
          }
        }
      }
      resources {
        memory     = 200
        memory_max = 400
        device "nvidia/gpu" { count = 2 }
      }
    }

    task "tune" {
      driver = "raw_exec"
      config { command = "/usr/local/bin/tune" }
    }
  }
}
