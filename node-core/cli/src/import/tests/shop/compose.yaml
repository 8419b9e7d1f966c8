services:
  web:
    image: ghcr.io/example/shop:2.1
    command: gunicorn shop.wsgi --bind 0.0.0.0:8000
    ports:
      - "8000:8000"
    environment:
      DATABASE_URL: postgres://shop:${DB_PASSWORD:-secret}@db:5432/shop
      REDIS_URL: redis://redis:6379/0
    depends_on:
      db:
        condition: service_healthy
      redis:
        condition: service_started
    healthcheck:
      test: ["CMD", "curl", "-f", "http://localhost:8000/health"]
      interval: 30s
      timeout: 5s
      retries: 3
    restart: unless-stopped

  worker:
    image: ghcr.io/example/shop:2.1
    command: ["celery", "-A", "shop", "worker"]
    environment:
      DATABASE_URL: postgres://shop:${DB_PASSWORD:-secret}@db:5432/shop
      REDIS_URL: redis://redis:6379/0
    depends_on: [db, redis]
    deploy:
      replicas: 2
    restart: unless-stopped

  db:
    image: postgres:16
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD:-secret}
    volumes:
      - db-data:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -U shop"]
      interval: 10s
    restart: unless-stopped

  redis:
    image: redis:7
    restart: unless-stopped

volumes:
  db-data:
