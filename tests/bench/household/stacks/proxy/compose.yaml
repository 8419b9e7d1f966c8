# Traefik, which finds `blog` and `gitea` by their labels.
services:
  traefik:
    image: REGISTRY/traefik:1
    container_name: traefik
    command:
      - traefik
      - --providers.docker.exposedbydefault=false
      - --providers.docker.network=proxy
      - --entrypoints.web.address=:80
      - --accesslog.filepath=/logs/access.log
      - --global.checknewversion=false
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    ports: ["80:80"]
    networks: [proxy]
    volumes:
      - ../docker.sock:/var/run/docker.sock:ro
      - ./letsencrypt:/letsencrypt
      - ./logs:/logs

networks:
  proxy: { external: true }
