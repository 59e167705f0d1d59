from django.db import models


class Order(models.Model):
    number = models.IntegerField(primary_key=True)
    note = models.TextField(null=True)  # every query fails until the migration has run
