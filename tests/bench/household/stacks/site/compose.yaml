# WordPress with its own MariaDB and Redis, in named volumes.
services:
  wordpress:
    image: REGISTRY/apps:1
    command: start-wordpress
    stop_signal: SIGWINCH
    restart: unless-stopped
    depends_on: [db, redis]
    ports: ["8080:80"]
    volumes: ["wordpress:/var/www/html", "./wp-config.php:/usr/src/wordpress/wp-config.php:ro"]

  db:
    image: REGISTRY/mariadb:1
    command: start-mariadb
    restart: unless-stopped
    volumes: ["db:/var/lib/mysql"]

  redis:
    image: REGISTRY/redis:1
    command: redis-server --dir /data --appendonly yes --protected-mode no
    restart: unless-stopped
    ports: ["6379:6379"]
    volumes: ["redis:/data"]

volumes:
  wordpress:
  db:
  redis:
