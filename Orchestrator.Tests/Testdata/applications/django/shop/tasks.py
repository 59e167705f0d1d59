from celery import Celery
from django.apps import apps

app = Celery("shop", broker="redis://redis", backend="redis://redis")


@app.task
def place_order(number):
    apps.get_model("shop", "Order").objects.get_or_create(number=number)
