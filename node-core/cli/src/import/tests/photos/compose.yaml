name: photos

services:
  photos-server:
    container_name: photos_server
    image: ghcr.io/example/photos-server:${PHOTOS_VERSION:-release}
    volumes:
      - ${UPLOAD_LOCATION}:/data
    env_file:
      - .env
    ports:
      - '2283:2283'
    depends_on:
      - redis
      - database
    devices:
      - /dev/dri:/dev/dri
    restart: always
    healthcheck:
      disable: false

  photos-machine-learning:
    container_name: photos_machine_learning
    image: ghcr.io/example/photos-machine-learning:${PHOTOS_VERSION:-release}
    volumes:
      - model-cache:/cache
    env_file:
      - .env
    expose:
      - 3003
    deploy:
      resources:
        reservations:
          devices:
            - driver: nvidia
              count: 1
              capabilities: [gpu]
    restart: always

  redis:
    container_name: photos_redis
    image: docker.io/valkey/valkey:9
    healthcheck:
      test: redis-cli ping || exit 1
    restart: always

  database:
    container_name: photos_postgres
    image: ghcr.io/example/postgres:14-vectors
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_USER: ${DB_USERNAME}
      POSTGRES_DB: ${DB_DATABASE_NAME}
      POSTGRES_INITDB_ARGS: '--data-checksums'
    volumes:
      - ${DB_DATA_LOCATION}:/var/lib/postgresql/data
    shm_size: 128mb
    restart: always

volumes:
  model-cache:
