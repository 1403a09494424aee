resources:
  database:
    type: mariadb
    image: mariadb
services:
  web:
    build: .
    port: 80
    health: /wp-includes/version.php
    resources: [database]
    volumes:
      - uploads:/var/lib/wordpress/wp-content/uploads
timers:
  cron:
    schedule: "* * * * *"
    service: web
    command: runuser -u www-data -- php /usr/share/wordpress/wp-cron.php
    concurrency: forbid
