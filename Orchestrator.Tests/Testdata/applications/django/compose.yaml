x-app: &app
  build:
    context: .
    args:
      RELEASE: 1
  secrets: [password]

services:
  migrate:
    <<: *app
    command: django-admin migrate
    depends_on:
      db: {condition: service_healthy}

  web:
    <<: *app
    command: gunicorn --bind 0.0.0.0:8000 --threads 4 django.core.wsgi:get_wsgi_application()
    restart: unless-stopped
    ports:
      - "8000:8000"
    depends_on:
      migrate: {condition: service_completed_successfully}
      redis: {condition: service_healthy}

  worker:
    <<: *app
    command: celery --app shop.tasks worker --concurrency 1
    restart: unless-stopped
    depends_on:
      migrate: {condition: service_completed_successfully}
      redis: {condition: service_healthy}

  db:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    volumes:
      - postgres:/var/lib/postgresql/data
    healthcheck:
      test: [CMD-SHELL, pg_isready -U postgres]
      interval: 5s
      timeout: 5s
      retries: 10

  redis:
    image: lab/redis:8
    command: redis-server --protected-mode no
    restart: unless-stopped
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 5s

secrets:
  password: {file: ./password.txt}

volumes:
  postgres:
