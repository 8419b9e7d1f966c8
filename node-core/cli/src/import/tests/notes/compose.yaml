services:
  frontend:
    build: ./frontend
    ports:
      - "5173:5173"

  api:
    build:
      context: ./api
      target: production
    image: example/notes-api:latest
    ports:
      - "4000:4000"
    environment:
      - DB_HOST=mongo
      - PORT=4000
    depends_on:
      mongo:
        condition: service_started
      migrate:
        condition: service_completed_successfully
    mem_limit: 1.5g
    restart: on-failure:3

  migrate:
    image: example/notes-api:latest
    entrypoint: npm run
    command: [migrate]
    depends_on:
      - mongo
    restart: "no"

  mongo:
    image: mongo:7
    volumes:
      - ./data:/data/db
