services:
  player:
    image: lscr.io/example/player:latest
    container_name: player
    user: 1000:1000
    environment:
      - PUID=1000
      - PGID=1000
      - TZ=${TZ:-Etc/UTC}
    volumes:
      - ./config/player:/config
      - type: bind
        source: ./media
        target: /media
        read_only: true
      - type: tmpfs
        target: /transcode
    ports:
      - 8096:8096
      - 7359:7359/udp
    devices:
      - /dev/dri:/dev/dri
    group_add:
      - "109"
    restart: unless-stopped

  downloads:
    image: lscr.io/example/downloads:5.0
    container_name: downloads
    environment:
      - WEBUI_PORT=8085
    volumes:
      - ./config/downloads:/config
      - ./media:/media
    ports:
      - target: 8085
        published: "8085-8090"
        protocol: tcp
        mode: host
      - 6881-6883:6881-6883
      - 6881-6883:6881-6883/udp
    cap_add:
      - NET_ADMIN
    stop_signal: SIGINT
    restart: unless-stopped

  requests:
    image: ghcr.io/example/requests:latest
    init: true
    environment:
      - LOG_LEVEL=debug
      - PORT=5055
      - PLAYER_URL=http://player:8096
    ports:
      - 5055:5055
    healthcheck:
      test: wget --no-verbose --tries=1 --spider http://localhost:5055/api/v1/status || exit 1
      start_period: 20s
      timeout: 3s
      interval: 15s
      retries: 3
    deploy:
      resources:
        limits:
          cpus: "0.50"
          memory: ${REQUESTS_MEMORY:-512M}
          pids: 100
        reservations:
          memory: 64M
    restart: unless-stopped

  tunnel:
    image: example/tunnel:2
    command: tunnel run
    network_mode: host
    profiles: [remote]
