name: monitoring

services:
  prometheus:
    image: prom/prometheus:v3.1.0
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.retention.time=30d
    ports:
      - 9090:9090
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - prometheus:/prometheus
    networks:
      - monitoring

  grafana:
    image: grafana/grafana:11.4.0
    user: "472"
    depends_on:
      - prometheus
    ports:
      - target: 3000
        published: "3000"
        protocol: tcp
    environment:
      - GF_SECURITY_ADMIN_PASSWORD=${GRAFANA_PASSWORD}
    networks:
      - monitoring

  alertmanager:
    image: prom/alertmanager:v0.28.0
    profiles: [alerts]
    ports:
      - 9093:9093
      - 9094:9094/udp
    networks:
      - monitoring

  cadvisor:
    image: gcr.io/cadvisor/cadvisor:v0.49.1
    profiles: [containers]
    privileged: true

networks:
  monitoring:
    driver: bridge

volumes:
  prometheus:
