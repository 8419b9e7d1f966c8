<?php
define('DB_HOST', 'db');
define('DB_NAME', 'wp');
define('DB_USER', 'wp');
define('DB_PASSWORD', 'secret');
$table_prefix = 'wp_';

// The test network has no internet.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);

// The official image does the same.
if (($_SERVER['HTTP_X_FORWARDED_PROTO'] ?? '') === 'https') {
    $_SERVER['HTTPS'] = 'on';
}

// WordPress redirects to the one address in its settings, and the clients use many.
define('WP_HOME', (isset($_SERVER['HTTPS']) ? 'https://' : 'http://') . $_SERVER['HTTP_HOST']);
define('WP_SITEURL', WP_HOME);

require_once ABSPATH . 'wp-settings.php';
