x-restart: &restart
  restart: unless-stopped

x-logging: &logging
  logging:
    driver: json-file
    options:
      max-size: 10m

services:
  server:
    <<: [*restart, *logging]
    build:
      context: .
      dockerfile: docker/Dockerfile
      target: production
    init: true
    working_dir: /var/lib/forge
    environment:
      - FORGE__database__HOST=database:5432
      - FORGE__server__DOMAIN=${FORGE_DOMAIN:-localhost}
      - FORGE__indexer__CONN=http://search:7700
    networks:
      - web
      - data
    volumes:
      - type: bind
        source: data
        target: /var/lib/forge
      - /var/cache/forge
    ports:
      - "3000:3000"
      - "222:22"
    extra_hosts:
      - "host.docker.internal:host-gateway"
    depends_on:
      db:
        condition: service_healthy
        restart: true
      search:
        condition: service_started

  runner:
    <<: *restart
    extends:
      file: runner.yaml
      service: runner
    depends_on:
      - server

  db:
    <<: *restart
    image: postgres:17-alpine
    environment:
      - POSTGRES_USER=forge
      - POSTGRES_PASSWORD=${DB_PASSWORD:?set DB_PASSWORD in .env}
    networks:
      data:
        aliases:
          - database
    volumes:
      - postgres:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -U $${POSTGRES_USER}"]

  search:
    <<: *restart
    image: getmeili/meilisearch:v1.12
    environment:
      MEILI_MASTER_KEY:
    networks: [data]
    mem_limit: ${SEARCH_MEMORY:-1g}

networks:
  web:
  data:
    internal: true

volumes:
  postgres:
