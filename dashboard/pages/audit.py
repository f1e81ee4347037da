"""/audit: the audit log, newest first, with filters."""

import json
from typing import Any
from urllib.parse import urlencode

from asgiref.sync import sync_to_async
from django import forms
from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from dashboard.accounts import api_tokens, permissions
from dashboard.accounts.access_context import SignedInUser
from dashboard.accounts.grants import ClusterPermissions
from dashboard.api.jobs.access import JobAccess
from dashboard.audit import search
from dashboard.audit.models import AuditEntry
from dashboard.audit.search import ACTIONS, RESULTS, Filters, InvalidFilterError
from dashboard.core import clusters
from dashboard.jobs.running import store
from dashboard.pages.views import render_page, sign_in_required

PAGE_SIZE = 50


def _text_input(placeholder: str = "") -> forms.TextInput:
    return forms.TextInput({"placeholder": placeholder, "autocomplete": "off", "spellcheck": "false"})


class FilterForm(forms.Form):
    """The audit log filters and the pagination cursor.

    This form does not validate paths and times. `dashboard.audit.search` does that for both this page and the API.
    """

    user = forms.CharField(required=False, widget=_text_input())
    action = forms.ChoiceField(required=False, choices={"": "All"} | {action: action for action in ACTIONS})
    path = forms.CharField(required=False, strip=False, widget=_text_input("/app"))
    result = forms.ChoiceField(required=False, choices={"": "All"} | {result: result for result in RESULTS})
    since = forms.CharField(required=False, widget=_text_input("2026-01-31"))
    until = forms.CharField(required=False, widget=_text_input("2026-01-31"))
    dry_runs = forms.ChoiceField(required=False, choices={"": "Hide", "show": "Show"})
    before = forms.IntegerField(required=False)


@require_safe
@sign_in_required("audit.read")
async def audit_view(request: HttpRequest, user: SignedInUser, cluster_permissions: ClusterPermissions) -> HttpResponse:
    form = FilterForm(request.GET)
    is_valid = form.is_valid()
    filters = {name: value for name, value in form.cleaned_data.items() if value}
    cursor = filters.pop("before", None)
    query = dict(filters)
    include_dry_runs = filters.pop("dry_runs", "") == "show"
    entries: list[AuditEntry] = []
    removed_titles: dict[str, str] = {}
    next_cursor = None
    if is_valid:
        visibility = await permissions.get_audit_visibility(user)
        removed_titles = visibility.removed_clusters
        try:
            page_filters = Filters(**filters, include_dry_runs=include_dry_runs)
            entries, next_cursor = await search.get_page(page_filters, visibility, cursor, PAGE_SIZE)
        except InvalidFilterError as error:
            form.add_error(error.field, str(error))
    titles = await permissions.get_visible_titles(user)
    job_ids = await sync_to_async(store.map_audit_entries)([entry.pk for entry in entries if not entry.is_dry_run])
    undoable = await JobAccess(user, cluster_permissions).list_undoable(job_ids.values())
    rows = [_build_row(entry, titles, removed_titles) for entry in entries]
    for entry, row in zip(entries, rows, strict=True):
        row["job_id"] = job_id = job_ids.get(entry.pk)
        row["can_undo"] = job_id in undoable
    context = {
        "form": form,
        "rows": rows,
        "query": urlencode(query),
        # A download is a record, so it always has the dry runs, which it marks.
        "download_query": urlencode(filters),
        "include_dry_runs": include_dry_runs,
        "next_page_query": urlencode({**query, "before": next_cursor}) if next_cursor else "",
        "is_first_page": cursor is None,
    }
    return await render_page(request, "audit.html", user, cluster_permissions, context, 400 if form.errors else 200)


def _build_row(entry: AuditEntry, titles: dict[str, str], removed_titles: dict[str, str]) -> dict[str, Any]:
    response = entry.response or {}
    details = {key: value for key, value in response.items() if key not in ("problem", "result")}
    return {
        "entry": entry,
        "session_name": response.get("name", "") if entry.action.startswith("session.") else "",
        "user_explanation": api_tokens.explain_shared_account(entry.user, entry.api_token),
        "clusters": [
            f"{removed_titles[name]} (removed)" if name in removed_titles else titles.get(name, name)
            for name in entry.cluster_names
        ],
        "targets": _list_targets(entry, titles),
        "parameters": _format_json(entry.shown_parameters),
        "error": (entry.error or {}).get("message", ""),
        "response": _format_json(details),
        "duration_ms": round((entry.ended_at - entry.at).total_seconds() * 1000) if entry.ended_at else None,
    }


def _list_targets(entry: AuditEntry, titles: dict[str, str]) -> list[tuple[str, str]]:
    """Return the text and the URL of the entry's target, and of its destination. Only a znode has a URL."""
    names = entry.cluster_names or [""]
    target = entry.format_target(titles)
    if len(names) > 1:
        target = entry.parameters.get("path", "")  # The destination's entry has the destination as its target.
    # For an action on a network link, the entry's target already names both ends of the link.
    destination = "" if entry.action.startswith("link.") else str(entry.parameters.get("to") or "")

    def build_url(name: str, text: str) -> str:
        is_znode = name in titles and text.startswith("/")
        return f"{clusters.get_url_prefix(name)}/znodes?{urlencode({'znode': text})}" if is_znode else ""

    return [(text, build_url(name, text)) for name, text in ((names[0], target), (names[-1], destination)) if text]


def _format_json(value: dict[str, Any]) -> str:
    return json.dumps(value, indent=1, ensure_ascii=False) if value else ""
