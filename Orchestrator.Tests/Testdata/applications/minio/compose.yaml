# Four servers with two drives each, behind nginx. A server is healthy only when the cluster has a write quorum.
x-server: &server
  image: lab/minio:2025
  command: server --console-address ":9001" http://minio{1...4}/data{1...2}
  expose: ["9000", "9001"]
  environment:
    MINIO_ROOT_USER: tester
    MINIO_ROOT_PASSWORD: test-password
    MINIO_SCANNER_SPEED: default
  healthcheck:
    test: [CMD, mc, ready, local]
    interval: 5s
    timeout: 5s
    retries: 5

services:
  minio1:
    <<: *server
    hostname: minio1
    volumes:
      - data1-1:/data1
      - data1-2:/data2

  minio2:
    <<: *server
    hostname: minio2
    volumes:
      - data2-1:/data1
      - data2-2:/data2

  minio3:
    <<: *server
    hostname: minio3
    volumes:
      - data3-1:/data1
      - data3-2:/data2

  minio4:
    <<: *server
    hostname: minio4
    volumes:
      - data4-1:/data1
      - data4-2:/data2

  nginx:
    image: nginx:1.26
    hostname: nginx
    configs:
      - {source: nginx, target: /etc/nginx/conf.d/default.conf}
    ports:
      - "9000:9000"
    depends_on: [minio1, minio2, minio3, minio4]

configs:
  nginx: {file: ./nginx.conf}

volumes:
  data1-1:
  data1-2:
  data2-1:
  data2-2:
  data3-1:
  data3-2:
  data4-1:
  data4-2:
