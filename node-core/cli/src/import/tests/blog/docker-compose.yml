version: "3.8"

services:
  wordpress:
    image: wordpress:6
    restart: always
    ports:
      - 8080:80
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: changeme
      WORDPRESS_DB_NAME: blogdb
    volumes:
      - content:/var/www/html

  db:
    image: mysql:8.4
    container_name: blog-db
    restart: always
    environment:
      MYSQL_DATABASE: blogdb
      MYSQL_USER: blog
      MYSQL_PASSWORD_FILE: /run/secrets/db_password
    secrets:
      - db_password
    volumes:
      - db:/var/lib/mysql

volumes:
  content:
  db:

secrets:
  db_password:
    file: ./db_password.txt
