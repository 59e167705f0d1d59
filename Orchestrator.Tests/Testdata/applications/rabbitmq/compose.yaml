# RabbitMQ names its node and its data folder after the host name.
services:
  rabbitmq:
    image: lab/rabbitmq:4
    hostname: my-rabbit
    restart: unless-stopped
    environment:
      RABBITMQ_DEFAULT_USER: tester
      RABBITMQ_DEFAULT_PASS: test-password
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: -rabbit channel_max 100
    ports:
      - "5672:5672"
    volumes:
      - data:/var/lib/rabbitmq
    healthcheck:
      test: rabbitmq-diagnostics -q check_port_connectivity
      interval: 30s
      timeout: 30s
      retries: 3

volumes:
  data:
