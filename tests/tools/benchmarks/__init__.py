"""Benchmarks for the performance figures in the documentation.

Each benchmark is called a *part*. `__main__` lists the parts, `runner` runs them, and `metrics` summarizes the results.
This package sets up Django, because some parts import the web application.
"""

import logging
import os

import django

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "dashboard.settings")
django.setup()

# Django's logging settings also apply to the benchmarks' subprocesses, and kazoo logs every connection.
logging.getLogger("kazoo").setLevel(logging.ERROR)
