# slogan: A blog, from the packages of Debian
# tags: blog, cms
# port: 80

services:
  wordpress:
    image: wordpress:6
    environment:
      - SERVICE_URL_WORDPRESS
      - WORDPRESS_DB_HOST=mariadb
      - WORDPRESS_DB_NAME=wordpress
      - WORDPRESS_DB_USER=$SERVICE_USER_WORDPRESS
      - WORDPRESS_DB_PASSWORD=$SERVICE_PASSWORD_WORDPRESS
    volumes:
      - uploads:/var/lib/wordpress/wp-content/uploads
      - type: bind
        source: ./config.php
        target: /etc/wordpress/config-default.php
        content: |
          <?php
          define('DB_HOST', getenv('WORDPRESS_DB_HOST'));
          define('DB_NAME', getenv('WORDPRESS_DB_NAME'));
          define('DB_USER', getenv('WORDPRESS_DB_USER'));
          define('DB_PASSWORD', getenv('WORDPRESS_DB_PASSWORD'));
          define('DB_CHARSET', 'utf8mb4');

          define('DISABLE_WP_CRON', true);

          // WordPress sends no requests: no checks for updates, no pings.
          define('AUTOMATIC_UPDATER_DISABLED', true);
          define('WP_HTTP_BLOCK_EXTERNAL', true);
      - type: bind
        source: ./site.conf
        target: /etc/apache2/sites-available/000-default.conf
        content: |
          ServerName localhost
          <VirtualHost *:80>
              DocumentRoot /usr/share/wordpress
              Alias /wp-content /var/lib/wordpress/wp-content
              <Directory /var/lib/wordpress/wp-content>
                  Options FollowSymLinks
                  Require all granted
              </Directory>
          </VirtualHost>
    depends_on: [mariadb]
  mariadb:
    image: mariadb:10
    volumes:
      - mariadb-data:/var/lib/mysql
    environment:
      - MYSQL_ROOT_PASSWORD=$SERVICE_PASSWORD_ROOT
      - MYSQL_DATABASE=wordpress
      - MYSQL_USER=$SERVICE_USER_WORDPRESS
      - MYSQL_PASSWORD=$SERVICE_PASSWORD_WORDPRESS
