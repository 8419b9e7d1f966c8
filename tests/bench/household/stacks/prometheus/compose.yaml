# Prometheus, which records its own metrics.
services:
  prometheus:
    image: REGISTRY/apps:1
    command: prometheus --storage.tsdb.path=/prometheus
    restart: unless-stopped
    ports: ["9090:9090"]
    volumes: ["./prometheus.yml:/etc/prometheus/prometheus.yml:ro", "data:/prometheus"]

volumes:
  data:
