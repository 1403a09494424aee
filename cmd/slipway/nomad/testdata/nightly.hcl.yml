# Written from nightly.nomad.hcl.
services:
  sweep:
    image: busybox:1
    entrypoint: [/bin/sh, "-c"]
    command: ["echo result: $(id -un) in $(pwd) keeps $DAYS days; sleep 2; exit 3"]
    user: nobody
    workdir: /tmp
    init: false
    termination:
      grace: 5
    scale:
      count: 0
      cpu: 25
      memory: 32
    variables:
      DAYS: "14"
jobs:
  sweep:
    service: sweep
    tasks: 1
    tries: 2
    timeout: 604800
timers:
  sweep:
    job: sweep
    schedule: "30 3 1 1 *"
    timezone: Europe/Paris
    concurrency: forbid
# no effect: 14 delay
# no effect: 15 mode
