services:
  proxy:
    image: nginx:1.26
    ports: ["8080:80"]
    networks: [front, back]
    configs:
      - { source: proxy, target: /etc/nginx/conf.d/default.conf }
    deploy:
      replicas: 2
      update_config: { order: start-first }

  # A placeholder for your application.
  app:
    image: nginx:1.26
    hostname: "app-{{.Task.Slot}}"
    networks: [back]
    configs:
      - { source: app, target: /etc/nginx/conf.d/default.conf }
    deploy:
      replicas: 2

networks:
  front:
  back: { internal: true }

configs:
  proxy: { file: ./proxy.conf }
  app: { file: ./app.conf }
