services:
  server:
    image: lab/gitea:1-rootless
    restart: always
    environment:
      - GITEA__database__DB_TYPE=postgres
      - GITEA__database__HOST=db:5432
      - GITEA__database__NAME=postgres
      - GITEA__database__USER=postgres
      - GITEA__database__PASSWD=test-password
      - GITEA__security__INSTALL_LOCK=true
      - GITEA__repository__ENABLE_PUSH_CREATE_USER=true
      - GITEA__log__LEVEL=Info
    volumes:
      - data:/var/lib/gitea
      - config:/etc/gitea
    ports:
      - "3000:3000"
    depends_on:
      - db

  db:
    image: postgres:17
    restart: always
    environment:
      - POSTGRES_PASSWORD_FILE=/run/secrets/password
    secrets: [password]
    volumes:
      - postgres:/var/lib/postgresql/data

secrets:
  password: {file: ./password.txt}

volumes:
  data:
  config:
  postgres:
