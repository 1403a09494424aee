# Gitea with SQLite, by somebody who has not thought of volumes.
services:
  server:
    image: gitea/gitea:1
    restart: always
    ports: ["3000:3000"]
    environment:
      GITEA__database__DB_TYPE: sqlite3
      ROUND: ${ROUND:-1}
    healthcheck:
      test: ["CMD", "curl", "-fsS", "http://localhost:3000/api/healthz"]
      start_period: 1m
    configs:
      - {source: defaults, target: /etc/gitea/defaults.ini}
configs:
  defaults:
    file: defaults.ini
