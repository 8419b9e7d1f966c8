# A media server that reads the whole library. Covey doesn't copy that, so this stack stays behind.
services:
  minidlna:
    image: REGISTRY/apps:1
    command: minidlnad -S -P /dev/null -f /minidlna/minidlna.conf
    restart: unless-stopped
    network_mode: host
    volumes: ["./cache:/minidlna", "../media:/media:ro"]
