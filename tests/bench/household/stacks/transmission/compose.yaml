# Transmission, which writes into a part of the media library.
services:
  transmission:
    image: REGISTRY/apps:1
    container_name: transmission
    command: >-
      transmission-daemon --foreground --config-dir /config --download-dir /downloads
      --allowed * --no-portmap --no-dht --no-lpd
    user: "1000:1000"
    restart: unless-stopped
    ports: ["9091:9091", "51413:51413", "51413:51413/udp"]
    volumes: ["./config:/config", "../media/downloads:/downloads"]
