# go-httpbin (github.com/mccutchen/go-httpbin): tells a request what it looks like. It takes its
# port from PORT, as a twelve-factor app does.
# The manifest has the name that Convox gives it, and works there too.
# Without a way to a public registry, make its base images first:
#   bin/slipwayd image push golang
services:
  web:
    build: .
    port: 8080
    health: /status/200
    scale:
      cpu: 100
      memory: 128
