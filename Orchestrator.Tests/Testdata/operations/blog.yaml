# Checks are frequent only while a task starts, because all hosts share one machine.
x-health: &health
  interval: 30s
  start_interval: 2s
  start_period: 2m

services:
  proxy:
    image: nginx:1.26
    configs:
      - { source: proxy, target: /etc/nginx/conf.d/default.conf }
    healthcheck:
      <<: *health
      test: [CMD, wget, -qO-, "http://127.0.0.1/health"]
    deploy:
      replicas: 3
      labels:
        swarmnet.domain: blog.test
        swarmnet.max-unavailable: "1"

  wordpress:
    image: lab/wordpress:6
    environment:
      RELEASE: ${RELEASE}
      WORDPRESS_URL: https://blog.test
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_PASSWORD_FILE: /run/secrets/password
      WORDPRESS_AUTH_SALT_FILE: /run/secrets/salt
    secrets: [password, salt]
    volumes:
      - ./uploads:/var/www/html/wp-content/uploads

  # MariaDB needs its tables and its redo log from the same moment.
  db:
    image: lab/mariadb:11
    command:
      - --innodb-log-group-home-dir=/var/lib/mysql-redo
      - --innodb-log-file-size=4M
      - --innodb-buffer-pool-size=16M
      - --innodb-undo-tablespaces=0
    environment:
      RELEASE: ${RELEASE}
      MARIADB_DATABASE: wordpress
      MARIADB_USER: wordpress
      MARIADB_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    volumes:
      - tables:/var/lib/mysql
      - redo:/var/lib/mysql-redo
    healthcheck:
      <<: *health
      test: [CMD, mariadb-admin, --skip-ssl, --user=root, ping]

volumes:
  tables:
  redo:

configs:
  proxy: { file: ./proxy.conf }

secrets:
  password: { file: ./password }
  salt: { file: ./salt }
