# slogan: A stand-in for a blog or a wiki
# port: 80

services:
  web:
    image: wordpress:6
    command: httpd -f -p 80 -h /www
    stop_signal: SIGKILL
    environment: [SERVICE_URL_WEB, PASSWORD=$SERVICE_PASSWORD_ADMIN]
    volumes: [uploads:/uploads]
