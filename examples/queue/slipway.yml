# NSQ (github.com/nsqio/nsq): a queue that keeps its messages in a volume, its web interface,
# and a worker. Services find each other by name, as soon as they are healthy.
# Without a way to a public registry, make its base images first:
#   bin/slipwayd image push busybox golang
services:
  web:
    build: .
    command: until wget -q -O /dev/null http://queue:4151/ping; do sleep 0.2; done; exec nsqadmin --http-address=0.0.0.0:4171 --nsqd-http-address=queue:4151
    port: 4171
    health: /ping
    scale:
      cpu: 100
      memory: 128
  queue:
    build: .
    command: nsqd --data-path=/data --broadcast-address=queue
    port: 4151
    health: /ping
    singleton: true
    volumes:
      - /data
    scale:
      cpu: 100
      memory: 128
  worker:
    build: .
    command: until wget -q -O /dev/null http://queue:4151/ping; do sleep 0.2; done; exec nsq_tail --topic=jobs --channel=worker --nsqd-tcp-address=queue:4150
    deployment: {watch: 2} # it has no health check, so it only has to keep running for these seconds
    scale:
      cpu: 100
      memory: 128
