services:
  server:
    image: gitea/gitea:1
    restart: unless-stopped
    environment:
      - GITEA__database__DB_TYPE=postgres
      - GITEA__database__HOST=postgres:5432
      - GITEA__database__NAME=gitea
      - GITEA__database__USER=gitea
      - GITEA__database__PASSWD=${DB_PASSWORD}
      - GITEA__server__ROOT_URL=${ROOT_URL}
    volumes:
      - data:/data
      - ../files/defaults.ini:/etc/gitea/defaults.ini:ro
    expose: [3000]
    depends_on: [postgres]
  postgres:
    image: postgres:15
    restart: unless-stopped
    environment:
      - POSTGRES_USER=gitea
      - POSTGRES_PASSWORD=${DB_PASSWORD}
    volumes:
      - postgres:/var/lib/postgresql/data
volumes:
  data:
  postgres:
