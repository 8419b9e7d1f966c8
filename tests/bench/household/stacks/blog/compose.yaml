# WordPress behind the proxy, with its database in the stack `db`.
services:
  wordpress:
    image: REGISTRY/apps:1
    command: start-wordpress
    stop_signal: SIGWINCH
    restart: unless-stopped
    networks: [proxy, db]
    volumes: ["./html:/var/www/html"]
    labels:
      - traefik.enable=true
      - traefik.http.routers.blog.rule=Host(`blog.home.arpa`)
      - traefik.http.services.blog.loadbalancer.server.port=80

networks:
  proxy: { external: true }
  db: { external: true }
