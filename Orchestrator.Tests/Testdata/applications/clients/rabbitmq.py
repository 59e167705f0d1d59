"""usage: rabbitmq.py HOST declare | publish NUMBER | read"""
import sys

import pika

with pika.BlockingConnection(pika.URLParameters(f"amqp://tester:test-password@{sys.argv[1]}")) as connection:
    channel = connection.channel()
    match sys.argv[2:]:
        case ["declare"]:
            channel.queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": -1})
        case ["publish", number]:
            channel.confirm_delivery()
            channel.basic_publish("", "orders", number, pika.BasicProperties(delivery_mode=2), mandatory=True)
        case ["read"]:
            # The messages are not acknowledged, so they return to the queue.
            while body := channel.basic_get("orders")[2]:
                print(body.decode())
        case _:
            sys.exit(__doc__)
