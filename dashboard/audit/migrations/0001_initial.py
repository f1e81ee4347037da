import django.utils.timezone
from django.db import migrations, models

import dashboard.core.json_encoder


class Migration(migrations.Migration):
    initial = True

    dependencies = []

    operations = [
        migrations.CreateModel(
            name="AuditEntry",
            fields=[
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("at", models.DateTimeField(default=django.utils.timezone.now)),
                ("user", models.CharField(max_length=150)),
                ("client_ip", models.CharField(max_length=45)),
                ("api_token", models.CharField(blank=True, max_length=80)),
                ("action", models.CharField(max_length=40)),
                ("cluster", models.CharField(blank=True, max_length=60)),
                ("target", models.TextField(blank=True)),
                ("parameters", models.JSONField(default=dict, encoder=dashboard.core.json_encoder.PortableJsonEncoder)),
                ("request_id", models.UUIDField(null=True)),
                (
                    "result",
                    models.CharField(
                        choices=[("pending", "Pending"), ("ok", "Ok"), ("failed", "Failed"), ("unknown", "Unknown")],
                        default="pending",
                        max_length=8,
                    ),
                ),
                ("code", models.CharField(blank=True, max_length=40)),
                ("response", models.JSONField(encoder=dashboard.core.json_encoder.PortableJsonEncoder, null=True)),
                ("ended_at", models.DateTimeField(null=True)),
            ],
            options={
                "ordering": ["-id"],
                "base_manager_name": "objects",
                "constraints": [models.UniqueConstraint(fields=("user", "request_id"), name="unique_audit_request_id")],
            },
        ),
    ]
