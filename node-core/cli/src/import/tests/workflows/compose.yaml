x-common:
  &common
  image: ${WORKFLOWS_IMAGE:-example/workflows:3.0.2}
  environment:
    &common-env
    EXECUTOR: celery
    DATABASE_CONN: postgresql+psycopg2://flow:flow@postgres/flow
    BROKER_URL: redis://:@redis:6379/0
    SECRET_KEY: ${SECRET_KEY:-}
  volumes:
    - ${PROJECT_DIR:-.}/dags:/opt/workflows/dags
  user: "${WORKFLOWS_UID:-50000}:0"
  depends_on:
    &common-depends-on
    redis:
      condition: service_healthy
    postgres:
      condition: service_healthy

services:
  postgres:
    image: postgres:16
    environment:
      POSTGRES_USER: flow
      POSTGRES_PASSWORD: flow
    volumes:
      - postgres-db-volume:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD", "pg_isready", "-U", "flow"]
      interval: 10s
      retries: 5
      start_period: 5s
    restart: always

  redis:
    image: redis:7.2-bookworm
    expose:
      - 6379
    healthcheck:
      test: ["CMD", "redis-cli", "ping"]
      timeout: 30s
      start_period: 30s
    restart: always

  apiserver:
    <<: *common
    command: api-server
    ports:
      - "8080:8080"
    healthcheck:
      test: ["CMD", "curl", "--fail", "http://localhost:8080/api/v2/version"]
      interval: 30s
      start_period: 30s
    restart: always
    depends_on:
      <<: *common-depends-on
      init:
        condition: service_completed_successfully

  worker:
    <<: *common
    command: celery worker
    healthcheck:
      test:
        - "CMD-SHELL"
        - 'celery inspect ping -d "celery@$${HOSTNAME}" || exit 1'
    environment:
      <<: *common-env
      DUMB_INIT_SETSID: "0"
    restart: always
    depends_on:
      <<: *common-depends-on
      apiserver:
        condition: service_healthy

  init:
    <<: *common
    entrypoint: /bin/sh
    command:
      - -c
      - |
        if [ "$${EXECUTOR}" != celery ]; then
          echo "state the executor"
          exit 1
        fi
    user: "0:0"
    restart: "no"

  flower:
    <<: *common
    command: celery flower
    profiles:
      - flower
    ports:
      - "5555:5555"

volumes:
  postgres-db-volume:
