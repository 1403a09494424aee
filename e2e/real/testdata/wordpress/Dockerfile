FROM debian:12
RUN apt-get update && apt-get install -y --no-install-recommends \
      apache2 libapache2-mod-php php-cli php-gd php-mysql php-getid3 mariadb-client ca-certificates
ARG WORDPRESS_VERSION
RUN apt-get install -y --no-install-recommends \
      wordpress=$WORDPRESS_VERSION wordpress-theme-twentytwentythree=$WORDPRESS_VERSION
COPY site.conf /etc/apache2/sites-available/000-default.conf
COPY config.php /etc/wordpress/config-default.php
VOLUME /var/lib/wordpress/wp-content/uploads
EXPOSE 80
CMD ["apache2ctl", "-D", "FOREGROUND"]
