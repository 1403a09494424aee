environment: [SECRET_KEY_BASE]
resources:
  database:
    type: postgres
    image: postgres
services:
  web:
    build: .
    port: 3000
    health: /login
    resources: [database]
    volumes:
      - files:/var/lib/redmine/default/files
    hooks:
      before-promote: bundle exec rake db:migrate redmine:plugins:migrate SCHEMA=/dev/null
timers:
  reminders:
    schedule: "0 7 * * *"
    service: web
    command: bundle exec rake redmine:send_reminders days=7
