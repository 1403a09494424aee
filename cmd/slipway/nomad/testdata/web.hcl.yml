# Written from web.nomad.hcl.
# The app needs TOKEN: the variable token.
# Line 55, task "prepare", changed: it is the initContainer of site, and has the variables and the resources of that.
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
# no effect: 16 datacenters
# no effect: 40 provider
# no effect: 95 destination
