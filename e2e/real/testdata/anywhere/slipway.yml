resources:
  database: {type: rds-postgres, options: {version: 15, class: db.t4g.small}}
  cache: {type: elasticache-redis, image: redis}
  files: {type: s3}
  mail: {type: smtp}
services:
  web:
    build: .
    command: node /app.js serve
    port: 3000
    health: /health
    resources: [database, cache, files, mail]
    environment: [GREETING=default, KEY=none]
    volumes: ["notes:/notes"]
    hooks: {before-promote: node /app.js migrate}
    test: node /app.js check
    scale: {cpu: 50, memory: 256}
