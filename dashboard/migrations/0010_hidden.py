from django.db import migrations

NAMES = [
    "node.add",
    "server.add",
    "node.stop",
    "node.kill",
    "node.pause",
    "node.resume",
    "node.start",
    "node.dismiss",
    "server.stop",
    "server.kill",
    "server.pause",
    "server.resume",
    "server.start",
    "server.remove",
    "server.wipe",
    "link.cut",
    "link.slow",
    "link.heal",
    "lab.heal",
    "scenario.run",
    "workload.run",
    "session.expire",
    "watches.read",
    "znode.create",
    "znode.set",
    "znode.delete",
    "znode.acl",
    "subtree.delete",
    "subtree.copy",
    "subtree.move",
    "subtree.import",
    "subtree.acl",
    "subtree.export",
    "metrics.read",
    "audit.read",
    "ensemble.accept",
    "users.manage",
    "ensemble.reconfig",
    "cluster.view",
]
"""All that anybody could be permitted then."""


def end(apps, schema_editor):
    """What is hidden on a cluster is hidden from everybody there, so nothing permits anybody to see it."""
    apps.get_model("auth", "Permission").objects.filter(
        content_type__app_label="dashboard", codename="see.hidden"
    ).delete()
    apps.get_model("dashboard", "Grant").objects.filter(permission="see.hidden").delete()


class Migration(migrations.Migration):
    dependencies = [
        ("dashboard", "0009_view"),
    ]

    operations = [
        migrations.AlterModelOptions(
            name="action",
            options={
                "default_permissions": (),
                "managed": False,
                "permissions": [(name, f"May {name}") for name in NAMES],
            },
        ),
        migrations.RunPython(end, migrations.RunPython.noop),
    ]
