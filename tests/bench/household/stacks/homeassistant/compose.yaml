# Home Assistant in the computer's network, and an MQTT broker.
services:
  homeassistant:
    image: REGISTRY/apps:1
    container_name: homeassistant
    command: python3 -m homeassistant --config /config --skip-pip
    environment: { PYTHONPATH: /opt/home-assistant }
    restart: unless-stopped
    network_mode: host
    volumes: ["./config:/config", "/etc/localtime:/etc/localtime:ro"]

  mosquitto:
    image: REGISTRY/apps:1
    container_name: mosquitto
    command: sh -ec 'chown -R mosquitto /mosquitto; exec mosquitto -c /mosquitto/mosquitto.conf'
    restart: unless-stopped
    ports: ["1883:1883"]
    volumes: ["./mosquitto:/mosquitto"]
