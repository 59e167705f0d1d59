# The health check of the first member initiates the replica set.
x-member: &member
  image: lab/mongodb:8
  restart: always
  command: mongod --replSet rs0 --bind_ip_all --wiredTigerCacheSizeGB 0.25

services:
  mongo1:
    <<: *member
    volumes:
      - data1:/data/db
    depends_on: [mongo2, mongo3]
    healthcheck:
      test:
        - CMD
        - python
        - -c
        - |
          import pymongo
          admin = pymongo.MongoClient(directConnection=True).admin
          try:
              admin.command("replSetGetStatus")
          except pymongo.errors.OperationFailure:
              members = [{"_id": n, "host": f"mongo{n}:27017"} for n in (1, 2, 3)]
              admin.command("replSetInitiate", {"_id": "rs0", "members": members})
      interval: 5s
      timeout: 30s
      retries: 30

  mongo2:
    <<: *member
    volumes:
      - data2:/data/db

  mongo3:
    <<: *member
    volumes:
      - data3:/data/db

volumes:
  data1:
  data2:
  data3:
