version: '3.9'

services:
  db:
    image: mariadb:11.4
    command: --transaction-isolation=READ-COMMITTED --log-bin=binlog
    restart: always
    stop_grace_period: 1m
    volumes:
      - db:/var/lib/mysql:Z
    environment:
      - MYSQL_ROOT_PASSWORD_FILE=/run/secrets/db_password
      - MYSQL_PASSWORD_FILE=/run/secrets/db_password
    env_file:
      - db.env
    secrets:
      - db_password

  redis:
    image: redis:alpine
    restart: always
    command: ["redis-server", "--save", ""]
    tmpfs:
      - /data

  app:
    image: example/cloud:apache
    restart: always
    ports:
      - 127.0.0.1:8080:80
    links:
      - db
      - redis:cache
    volumes:
      - cloud:/var/www/html:z
    environment:
      - MYSQL_HOST=db
      - REDIS_HOST=cache
    env_file:
      - path: db.env
        required: true
      - path: local.env
        required: false
    configs:
      - source: php
        target: /usr/local/etc/php/conf.d/cloud.ini
    ulimits:
      nofile:
        soft: 20000
        hard: 40000
    labels:
      - "traefik.enable=true"
      - "traefik.http.routers.cloud.rule=Host(`cloud.example.org`)"

  cron:
    image: example/cloud:apache
    restart: always
    volumes:
      - cloud:/var/www/html:z
    entrypoint: /bin/sh -c "while sleep 300; do php -f /var/www/html/cron.php; done"
    depends_on:
      - db
      - redis

volumes:
  db:
  cloud:

configs:
  php:
    content: memory_limit = 512M

secrets:
  db_password:
    file: ./db_password.txt
