<?php
define('DB_HOST', getenv('DATABASE_HOST') . ':' . getenv('DATABASE_PORT'));
define('DB_NAME', getenv('DATABASE_NAME'));
define('DB_USER', getenv('DATABASE_USER'));
define('DB_PASSWORD', getenv('DATABASE_PASS'));
define('DB_CHARSET', 'utf8mb4');

// A timer of the manifest runs the jobs.
define('DISABLE_WP_CRON', true);

// WordPress sends no requests: no checks for updates, no pings.
define('AUTOMATIC_UPDATER_DISABLED', true);
define('WP_HTTP_BLOCK_EXTERNAL', true);
