# A release replaces nginx and WordPress, and leaves the database running. CRASH names the service that fails to start.
services:
  proxy:
    environment:
      RELEASE: ${RELEASE}
    command:
      - sh
      - -c
      - if [ ${CRASH} = proxy ]; then echo "release $$RELEASE is broken"; exit 1; fi; exec nginx -g 'daemon off;'

  wordpress:
    command:
      - sh
      - -c
      - if [ ${CRASH} = wordpress ]; then echo "release $$RELEASE is broken"; exit 1; fi; exec php8.4 -q -S 0.0.0.0:80

  db:
    environment:
      RELEASE: "0"
