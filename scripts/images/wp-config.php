<?php
define('DB_HOST', getenv('WORDPRESS_DB_HOST'));
define('DB_NAME', 'wordpress');
define('DB_USER', 'wordpress');
define('DB_PASSWORD', trim(file_get_contents(getenv('WORDPRESS_DB_PASSWORD_FILE'))));
define('AUTH_SALT', trim(file_get_contents(getenv('WORDPRESS_AUTH_SALT_FILE'))));
define('WP_SITEURL', getenv('WORDPRESS_URL'));
define('WP_CONTENT_DIR', __DIR__ . '/wp-content');

// The lab has no Internet access.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);

if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
    $_SERVER['HTTPS'] = 'on';
}
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
