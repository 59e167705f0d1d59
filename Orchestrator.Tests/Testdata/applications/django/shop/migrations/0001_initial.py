from django.db import migrations, models


class Migration(migrations.Migration):
    operations = [migrations.CreateModel("Order", [("number", models.IntegerField(primary_key=True))])]
