FROM busybox:local
COPY app.sh /bin/app
COPY version /version
