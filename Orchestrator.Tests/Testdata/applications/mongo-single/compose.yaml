# A replica set with one member, which applications use for transactions and change streams.
services:
  mongo:
    image: lab/mongodb:8
    restart: always
    command: mongod --replSet rs0 --bind_ip_all --wiredTigerCacheSizeGB 0.25
    volumes:
      - data:/data/db
    healthcheck:
      test: [CMD, python, -c, "import pymongo; pymongo.MongoClient(directConnection=True).admin.command('ping')"]
      interval: 10s
      timeout: 10s
      start_period: 60s

  init:
    image: lab/mongodb:8
    restart: "no"
    depends_on:
      mongo: {condition: service_healthy}
    command:
      - python
      - -c
      - |
        import pymongo
        admin = pymongo.MongoClient("mongo", directConnection=True).admin
        if "setName" not in admin.command("hello"):
            admin.command("replSetInitiate", {"_id": "rs0", "members": [{"_id": 0, "host": "mongo:27017"}]})

volumes:
  data:
