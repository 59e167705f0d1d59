"""usage: mongo.py HOSTS [NUMBER]    inserts NUMBER, or prints the numbers that every member has"""
import sys

import pymongo

hosts = sys.argv[1].split(",")
shop = pymongo.MongoClient(hosts, replicaSet="rs0", w="majority", timeoutMS=15000).shop
if len(sys.argv) > 2:
    shop.orders.insert_one({"_id": int(sys.argv[2])})
else:
    # Members apply writes in order, so a member that acknowledges this one has all earlier ones.
    shop.get_collection("barriers", write_concern=pymongo.WriteConcern(w=len(hosts))).insert_one({})
    members = [pymongo.MongoClient(host, directConnection=True, timeoutMS=15000) for host in hosts]
    print(*set.intersection(*(set(member.shop.orders.distinct("_id")) for member in members)), sep="\n")
