# Gitea with SQLite, behind the proxy.
services:
  server:
    image: REGISTRY/apps:1
    container_name: gitea
    command: start-gitea
    restart: unless-stopped
    networks: [proxy]
    volumes: ["./data:/data", "/etc/localtime:/etc/localtime:ro"]
    labels:
      - traefik.enable=true
      - traefik.http.routers.git.rule=Host(`git.home.arpa`)
      - traefik.http.services.git.loadbalancer.server.port=3000

networks:
  proxy: { external: true }
