x-app: &app
  image: ghcr.io/example/queue:${VERSION:?state it in .env}
  env_file: common.env
  environment: &environment
    AMQP_URL: amqp://guest:guest@rabbitmq/
    LOG_LEVEL: ${LOG_LEVEL:-info}
  restart: always
  logging:
    driver: json-file
  depends_on:
    - rabbitmq

services:
  Sender_1:
    <<: *app
    command: ./send --rate 10

  receiver:
    <<: *app
    command: ["./receive"]
    environment:
      <<: *environment
      THREADS: 4
    deploy:
      resources:
        limits:
          cpus: "0.5"
          memory: 256M

  rabbitmq:
    image: rabbitmq:4-management
    ports:
      - "127.0.0.1:15672:15672"
      - "5672"
    restart: always
