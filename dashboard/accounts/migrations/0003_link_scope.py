from django.apps.registry import Apps
from django.db import migrations, models
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.utils import timezone
from django.utils.crypto import get_random_string


def revoke_invite_links(apps: Apps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Revoke the links that opened every cluster, because it is not known which one they were meant for."""
    links = apps.get_model("accounts", "AccessLink").objects
    links.filter(role="viewer", revoked_at=None).update(revoked_at=timezone.now())


def reserve_username(apps: Apps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Rename a user who has the name of the login link's account, and would otherwise become an admin."""
    users = apps.get_model("auth", "User").objects
    users.filter(username="local-admin").update(username=f"local-admin-{get_random_string(6, '0123456789')}")


class Migration(migrations.Migration):
    dependencies = [("accounts", "0002_history_restricted")]

    operations = [
        migrations.AddField("accesslink", "cluster", models.CharField(blank=True, default="", max_length=60)),
        migrations.AddField("accesslink", "connect_string", models.TextField(blank=True, default="")),
        migrations.AlterField(
            "accesslink",
            "role",
            models.CharField(
                choices=[("admin", "Admin"), ("operator", "Operator"), ("viewer", "Viewer")], max_length=8
            ),
        ),
        migrations.RunPython(revoke_invite_links, migrations.RunPython.noop),
        migrations.RunPython(reserve_username, migrations.RunPython.noop),
    ]
