# Written from web.nomad.json.
# The app needs TOKEN: line 276, which looks like a secret.
# Line 176, task "prepare", changed: it is the initContainer of site, and has the variables and the resources of that.
# Line 194-206, identity, left out: a process gets no token; give secrets to the app with slipway env set.
# Line 208, kill_timeout, left out: the import does not know it here, or another line replaces it.
# Line 223-234, resources, left out: the import does not know it here, or another line replaces it.
# Line 279-291, identity, left out: a process gets no token; give secrets to the app with slipway env set.
# Line 418, max_parallel, changed: at most that many copies are missing during a deployment, and new copies start first where they can.
services:
  site:
    image: busybox:1
    command: [sh, /local/start.sh, /alloc/data/state]
    init: false
    termination:
      grace: 5
    scale:
      count: 2
      cpu: 25
      memory: 32
    constraints:
      - {attribute: node.os, operator: "=", value: linux}
    domain: [shop.example]
    health:
      path: /a.txt
      port: 8080
      interval: 2
      timeout: 1
    port: 8080
    internal: false
    deployment:
      watch: 1
      progressDeadline: 600
      minimum: 50
    initContainer:
      image: busybox:1
      command: [sh, "-c", "echo prepared > /alloc/data/state"]
      volumeOptions:
        - {emptyDir: {id: alloc, mountPath: /alloc}}
        - {emptyDir: {id: alloc-data, mountPath: /alloc/data}}
    configMounts:
      - {id: site-b-txt, dir: /local/pages, filename: b.txt}
      - {id: site-a-txt, dir: /local/pages, filename: a.txt}
      - {id: site-start-sh, dir: /local, filename: start.sh}
      - {id: site-a-txt, dir: /www, filename: a.txt}
      - {id: site-b-txt, dir: /www, filename: b.txt}
    volumeOptions:
      - {emptyDir: {id: local-pages, mountPath: /www}}
      - {emptyDir: {id: local, mountPath: /local}}
      - {emptyDir: {id: alloc, mountPath: /alloc}}
      - {emptyDir: {id: alloc-data, mountPath: /alloc/data}}
    variables:
      GREETING: "Hello, web"
      MOTTO: "task server # 1"
      NOMAD_META_owner: "shop team"
      NOMAD_PORT_http: "8080"
      TOKEN: "${TOKEN?}"
configs:
  - id: site-b-txt
    value: |
      SECOND page of site
  - id: site-a-txt
    value: |
      first page of site
  - id: site-start-sh
    value: |
      mkdir -p /site && cp /www/* /site
      echo "$GREETING|$TOKEN|$${MOTTO}|$NOMAD_META_owner|$(cat $1)" > /site/index.html
      exec httpd -f -h /site -p 8080
# no effect: 13 create_index
# no effect: 14-16 datacenters
# no effect: 20 job_modify_index
# no effect: 25 modify_index
# no effect: 27 name
# no effect: 28 namespace
# no effect: 29 node_pool
# no effect: 36 region
# no effect: 40 status
# no effect: 43 submit_time
# no effect: 48-52 constraint
# no effect: 53-57 constraint
# no effect: 64 size
# no effect: 69-74 migrate
# no effect: 84 host_network
# no effect: 99-106 reschedule
# no effect: 107-113 restart
# no effect: 118 address_mode
# no effect: 139 name
# no effect: 141 on_update
# no effect: 153 cluster
# no effect: 160 on_update
# no effect: 162 provider
# no effect: 215-220 logs
# no effect: 235-241 restart
# no effect: 297-302 logs
# no effect: 317-323 restart
# no effect: 331 change_mode
# no effect: 339 left_delimiter
# no effect: 341 perms
# no effect: 342 right_delimiter
# no effect: 344 splay
# no effect: 350 change_mode
# no effect: 353 destination
# no effect: 358 left_delimiter
# no effect: 360 perms
# no effect: 361 right_delimiter
# no effect: 363 splay
# no effect: 369 change_mode
# no effect: 377 left_delimiter
# no effect: 379 perms
# no effect: 380 right_delimiter
# no effect: 382 splay
# no effect: 388 change_mode
# no effect: 396 left_delimiter
# no effect: 398 perms
# no effect: 399 right_delimiter
# no effect: 401 splay
# no effect: 416 health_check
# no effect: 417 healthy_deadline
# no effect: 421 stagger
# no effect: 428-438 update
