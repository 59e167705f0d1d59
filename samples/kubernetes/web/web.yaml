apiVersion: v1
kind: ConfigMap
metadata:
  name: web
data:
  default.conf: |
    server {
        listen 8080;
        root /site;
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels:
      app: web
  template:
    metadata:
      labels:
        app: web
    spec:
      initContainers:
        - name: render
          image: nginx:1.26
          command: [sh, -c, "echo 'written by the init container' >/site/index.html"]
          volumeMounts:
            - { name: site, mountPath: /site }
      containers:
        - name: nginx
          image: nginx:1.26
          ports:
            - { name: http, containerPort: 8080 }
          readinessProbe:
            httpGet: { path: /, port: http }
            periodSeconds: 2
          volumeMounts:
            - { name: site, mountPath: /site, readOnly: true }
            - { name: config, mountPath: /etc/nginx/conf.d }
        - name: clock
          image: nginx:1.26
          command:
            - sh
            - -c
            - trap exit QUIT TERM; while :; do date +'the sidecar says %T' >/site/time; sleep 1; done
          volumeMounts:
            - { name: site, mountPath: /site }
      volumes:
        - name: site
          emptyDir: {}
        - name: config
          configMap: { name: web }
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector:
    app: web
  ports:
    - { port: 80, targetPort: http }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: web
spec:
  rules:
    - host: web.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: web
                port: { number: 80 }
