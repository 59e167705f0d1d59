apiVersion: v1
kind: Secret
metadata:
  name: postgres
stringData:
  password: change-me
