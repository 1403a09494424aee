# A small shop: a page, a worker, a timer, two databases, a bucket, mail, a migration and a volume.
# Without a way to a public registry, make its base images first:
#   bin/slipwayd image push golang postgres redis
resources:
  database: {type: postgres, image: postgres}
  cache: {type: redis, image: redis}
  pictures: {type: s3}
  mail: {type: smtp}
services:
  web:
    build: .
    command: shop web
    port: 3000
    health: /health
    resources: [database, cache, pictures]
    hooks:
      before-promote: shop migrate
    scale: {cpu: 50, memory: 64}
  worker:
    build: .
    command: shop worker
    resources: [database, cache, mail]
    environment: [OWNER=owner@shop.example]
    singleton: true
    deployment: {watch: 2} # it has no health check, and fails within these seconds if it cannot start
    volumes:
      - receipts:/receipts
    scale: {cpu: 10, memory: 64} # the page comes first when the node is busy
timers:
  report:
    schedule: "* * * * *"
    service: web
    command: shop report
    concurrency: forbid
