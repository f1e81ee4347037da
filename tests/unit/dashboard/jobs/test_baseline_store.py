"""The baseline in the database."""

from django.conf import settings

from dashboard.jobs.models import Job
from dashboard.jobs.running.baseline_store import StoredBaseline


async def test_pending_entry_stays_beside_the_entry_until_that_is_saved(database: None) -> None:
    job = await Job.objects.acreate(kind="subtree.upload", user="deploy", path="/c")
    storage = StoredBaseline(settings.CLUSTERS[0], "deploy", job.pk)
    await storage.save({"/c/a": "v0"}, {}, {})
    await storage.save({}, {}, {"/c/a": "v1", "/c/created": "v1", "/c/rejected": "v1"})
    await storage.save({}, {}, {"/c/rejected": None})
    baseline = await storage.load("/c")
    assert (baseline.entries, baseline.pending) == ({"a": "v0"}, {"a": "v1", "created": "v1"})
    await storage.save({"/c/created": None}, {"/c/a": "v0"}, {})
    baseline = await storage.load("/c")
    assert (baseline.entries, baseline.pending) == ({"a": "v0"}, {})
