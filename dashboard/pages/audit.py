"""/audit: the audit log, newest first, with filters."""

import json
from typing import Any
from urllib.parse import urlencode

from django.http import HttpRequest, HttpResponse
from django.views.decorators.http import require_safe

from dashboard.accounts import audit_search
from dashboard.accounts.audit_search import ACTIONS, RESULTS, Filters, InvalidFilterError
from dashboard.accounts.permissions import ClusterPermissions, User
from dashboard.models import AuditEntry
from dashboard.pages.views import for_people, show

ROWS = 50
"""Rows on one page."""

_VERDICTS = {
    "applied": "applied",
    "not-applied": "not applied",
    "undetermined": "outcome undetermined",
}


@require_safe
@for_people("audit.read")
async def page(request: HttpRequest, user: User, rights: ClusterPermissions) -> HttpResponse:
    asked = {name: request.GET.get(name, "") for name in Filters.__dataclass_fields__}
    filters, why, rows, following = Filters(**asked), "", [], None
    before = request.GET.get("before", "")
    try:
        start = int(before) if before.isascii() and before.isdigit() and len(before) < 19 else None
        rows, following = await audit_search.get_page(filters, await audit_search.get_visibility(user), start, ROWS)
    except InvalidFilterError as bad:
        why = str(bad)
    kept = {name: value for name, value in asked.items() if value}
    shown = {
        "rows": [_told(row) for row in rows],
        "filters": asked,
        "filtered": bool(kept),
        "methods": ACTIONS,
        "results": RESULTS,
        "why": why,
        "query": urlencode(kept),
        "older": urlencode({**kept, "before": following}) if following else "",
        "begins": start is None,
    }
    return await show(request, "audit.html", user, rights, shown, 400 if why else 200)


def _told(row: AuditEntry) -> dict[str, Any]:
    answer: dict[str, Any] = json.loads(row.response) if row.response else {}
    asked: dict[str, Any] = json.loads(row.parameters) if row.parameters else {}
    problem = answer.get("problem") or {}
    return {
        "row": row,
        "result": row.result,
        "name": answer.get("name", "") if row.action.startswith("session.") else "",
        # Of a link the target names both ends.
        "to": "" if row.action.startswith("link.") else asked.get("to", ""),
        "parameters": json.dumps(asked, indent=1, ensure_ascii=False) if row.parameters else "",
        "problem": problem.get("message", ""),
        "answer": json.dumps(
            {k: v for k, v in answer.items() if k not in ("problem", "status", "result")}, indent=1, ensure_ascii=False
        )
        if answer
        else "",
        "verdict": _VERDICTS.get(row.verdict, ""),
        "took": round((row.ended_at - row.at).total_seconds() * 1000) if row.ended_at else None,
    }
