"""/api/search: finds znodes by name and data."""

from typing import Annotated, Literal

from django.http import HttpRequest, HttpResponse, JsonResponse
from ninja import Query, Router

from dashboard.api.actions import ask
from dashboard.api.schemas import answers
from zkbridge.protocol.search import MOST, Findings

router = Router(tags=["znodes"])


@router.get("", summary="Search znode paths and data", openapi_extra=answers(Findings))
async def search(
    request: HttpRequest,
    q: Annotated[str, Query(min_length=1, max_length=1_000)],
    how: Literal["substring", "glob", "regex"] = "substring",
    limit: Annotated[int, Query(ge=1, le=MOST)] = 200,
    whole: bool = False,
) -> HttpResponse:
    """Of longer data, only the first `preview` bytes are searched, unless `whole` is true."""
    return JsonResponse(await ask(request, "search.read", {"q": q, "how": how, "limit": limit, "whole": whole}))
