# Written from agent.nomad.hcl.
# The app needs AGENT_KEY: key of the secret kv/data/agent in Vault.
# The app needs AGENT_REGION: the key agent/region of Consul.
# The app needs DB_ADDRESS: the address of the service db.
# The app needs DB_PORT: the port of the service db.
# The app needs NODE_UNIQUE_NAME: what Nomad has in node.unique.name.
# The app needs REGISTRY_PASSWORD: the password under auth.
# Line 8, attribute, changed: your nodes need the label rack.
# Line 16-19, constraint, left out: a node has no such attribute; give your nodes a label, and write it under constraints.
# Line 28, static, changed: it is OPEN on all networks of the node, for TCP and UDP; other services need no hostPorts.
# Line 30, static, left out: hostPorts would open it on all networks of the node.
# Line 31, host_network, left out: a port is in the network of the rack.
# Line 38, weather, left out: the import does not know it here, or another line replaces it.
# Line 44, vault, left out: a process gets no token; give secrets to the app with slipway env set.
# Line 48, args, changed: NOMAD_ADDR_metrics is 0.0.0.0, to listen on; others reach the service as agent.
# Line 48, args, changed: only Nomad knows node.unique.name, so it is a variable of the app.
# Line 49, network_mode, left out: a process has its own namespaces.
# Line 54, password, changed: it is a variable of the app.
# Line 57, volumes, left out: a process cannot reach the files, sockets and devices of its node.
# Line 58, volumes, changed: it is the volume cache, which begins WITHOUT your data; see slipway ps cp.
# Line 66, volume_mount, changed: it is the volume agent-state, which begins WITHOUT your data; see slipway ps cp.
# Line 70, template, changed: the service "db" has one address, which leads to all its copies.
# Line 84-87, template, left out: only env, key, keyOrDefault, secret, nomadVar, service and nomadService are taken, without conditions and other functions; write the result under configs or variables.
# Line 94, tags, left out: a middleware may keep strangers out, so the service is INTERNAL; see http.auth and whitelist, then remove internal.
# Line 115-118, task "tune", left out: the driver "raw_exec" runs no image; put the program into one, and use the driver docker.
services:
  agent:
    image: registry.example/agent:2
    command: ["--listen=0.0.0.0:9100", "--node=${NODE_UNIQUE_NAME?}"]
    init: false
    securityContext:
      capabilities:
        add: [IPC_LOCK]
    ulimits:
      nofile:
        soft: "1024"
        hard: "4096"
    termination:
      grace: 20
      signal: SIGINT
    imagePullSecrets:
      - {registry: registry.example, username: robot, passwordEnv: REGISTRY_PASSWORD}
    agent: true
    scale:
      cpu: 50
      memory: 200
      limit:
        memory: 400
    devices:
      - {vendor: nvidia, kind: gpu, count: 2}
    pool: edge
    priority: 80
    constraints:
      - {attribute: node.label.rack, operator: contains_any, value: "a,b"}
      - {attribute: node.kernel, operator: version, value: ">= 5.10"}
      - {attribute: node.kernel, operator: version, value: "< 7"}
    affinities:
      - {attribute: node.arch, operator: "=", value: arm64, weight: -20}
    aliases: [agent.service.consul]
    domain: [ops.example/agent]
    health:
      command: [/bin/check, "--quick"]
      interval: 30
      timeout: 5
    liveness:
      command: [/bin/check, "--quick"]
      interval: 30
      timeout: 5
      failureThreshold: 4
      grace: 60
    port: 9100
    internal: true
    hostPorts:
      - {host: 9100, port: 9100, protocol: tcp}
      - {host: 9100, port: 9100, protocol: udp}
    configMounts:
      - {id: agent-agent-yml, dir: /local, filename: agent.yml}
      - {id: agent-agent-yml, dir: /etc, filename: agent.yml}
    volumes:
      - cache:/cache
      - agent-state:/state
    volumeOptions:
      - {emptyDir: {id: scratch, mountPath: /scratch, medium: Memory, sizeLimit: "64Mi"}}
    variables:
      KEY: "${AGENT_KEY?}"
configs:
  - id: agent-agent-yml
    value: |
      region: ${AGENT_REGION?}
      database: ${DB_ADDRESS?}:${DB_PORT?}
# no effect: 35 type
# no effect: 80 destination
