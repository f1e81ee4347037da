import django.db.models.deletion
from django.conf import settings
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        migrations.swappable_dependency(settings.AUTH_USER_MODEL),
        ("dashboard", "0016_link"),
    ]

    operations = [
        migrations.CreateModel(
            name="SsoAccount",
            fields=[
                (
                    "user",
                    models.OneToOneField(
                        on_delete=django.db.models.deletion.CASCADE,
                        primary_key=True,
                        serialize=False,
                        to=settings.AUTH_USER_MODEL,
                    ),
                ),
                (
                    "owner",
                    models.CharField(
                        choices=[("unclaimed", "Unclaimed"), ("proxy", "Proxy"), ("oidc", "Oidc")], max_length=9
                    ),
                ),
            ],
        ),
    ]
