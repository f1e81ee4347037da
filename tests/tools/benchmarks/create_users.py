"""Create signed-in users and print their cookies as JSON. Run this with the environment of the web process."""

from __future__ import annotations

import json
import os
import sys
from datetime import timedelta

import django


def main(count: int) -> None:
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "dashboard.settings")
    django.setup()
    from django.contrib.auth import get_user_model
    from django.contrib.auth.models import Group
    from django.db import transaction
    from django.test import Client
    from django.utils import timezone

    from dashboard.accounts.viewers import VIEWERS
    from dashboard.core import csrf

    cookies = []
    with transaction.atomic():
        group = Group.objects.get(name=VIEWERS)
        for number in range(count):
            user = get_user_model().objects.create(username=f"user-{number}")
            user.groups.add(group)
            client = Client()
            client.force_login(user, "django.contrib.auth.backends.ModelBackend")
            session = client.session
            # The CSRF token is derived from this seed. Store it now, so that the timed page load need not create one.
            session[csrf.SEED_SESSION_KEY] = "known"
            session.save()
            cookies.append("; ".join(f"{name}={cookie.value}" for name, cookie in client.cookies.items()))
        # Backdate the logins, so that the benchmark measures returning users.
        get_user_model().objects.update(last_login=timezone.now() - timedelta(hours=1))
    print(json.dumps(cookies))


if __name__ == "__main__":
    main(int(sys.argv[1]))
