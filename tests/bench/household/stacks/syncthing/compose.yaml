# Syncthing in the computer's network. Its settings turn off what needs the internet.
services:
  syncthing:
    image: REGISTRY/apps:1
    container_name: syncthing
    hostname: my-syncthing
    command:
      - sh
      - -ec
      - |
        if [ ! -e ~/config ]; then
          syncthing generate --home ~/config --no-default-folder --skip-port-probing
          sed -Ei 's/(<(globalAnnounce|localAnnounce|relays|nat|crashReporting)Enabled>)true/\1false/' \
            ~/config/config.xml
        fi
        exec syncthing --home ~/config --no-browser --gui-address 0.0.0.0:8384
    user: "1000:1000"
    environment: { HOME: /var/syncthing }
    healthcheck: { test: "curl -fs 127.0.0.1:8384 -o /dev/null", interval: 1m }
    restart: unless-stopped
    network_mode: host
    volumes: ["./data:/var/syncthing"]
