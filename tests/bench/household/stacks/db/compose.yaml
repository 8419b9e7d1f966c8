# MariaDB for another stack, `blog`.
services:
  db:
    image: REGISTRY/mariadb:1
    container_name: mariadb
    command: start-mariadb
    healthcheck: { test: [CMD, mariadb-admin, ping], interval: 30s, start_period: 60s }
    restart: unless-stopped
    networks: [db]
    volumes: ["./data:/var/lib/mysql"]

networks:
  db: { external: true }
