from django.http import HttpResponse
from django.urls import path

from shop.models import Order
from shop.tasks import place_order


def create(request, number):
    """Responds only after the worker has stored the order."""
    place_order.delay(number).get(timeout=10)
    return HttpResponse(status=201)


def index(request):
    return HttpResponse(f"{order.number}\n" for order in Order.objects.all())


urlpatterns = [path("orders/<int:number>", create), path("orders", index)]
