"""/api/scenarios: demonstrations in a lab for a class."""

import re

from django.http import HttpRequest, HttpResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import permissions
from dashboard.api.actions import Command, EmptyRequest, carry_out
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.jobs import store

router = Router(tags=["lab"])

PERMISSION = "scenario.run"

MOST_LOOKED_AT = 100

_NAME = re.compile(r"[a-z]+(-[a-z]+)*")


class ScenarioRunResponse(Schema):
    """``run`` is the id of the run. Topic ``scenario`` shows its progress."""

    result: str = "ok"
    run: str


class ScenarioRunRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    hold: bool = False
    """Whether the final state stays for up to ten minutes before the lab is reset."""
    slow: bool = False
    """Whether to pause between steps."""


@router.post("/{name}/run", response={202: ScenarioRunResponse}, summary="Run a scenario")
async def run(request: HttpRequest, name: str, body: ScenarioRunRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    await _check(request, name)
    await _no_jobs(request)
    manner = body.model_dump(exclude_defaults=True) if body is not None else {}
    return await carry_out(request, Command(PERMISSION, name, {"name": name, **manner}), 202)


@router.post("/{name}/cancel", response={202: ScenarioRunResponse}, summary="Cancel the running scenario")
async def cancel(request: HttpRequest, name: str, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    await _check(request, name)
    return await carry_out(request, Command("scenario.cancel", name, {"name": name}), 202)


@router.post("/{name}/reset", response={202: ScenarioRunResponse}, summary="Reset the lab after a scenario")
async def reset(request: HttpRequest, name: str, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    await _check(request, name)
    return await carry_out(request, Command("scenario.reset", name, {"name": name}), 202)


async def _check(request: HttpRequest, name: str) -> None:
    await permissions.require(request.auth, PERMISSION)
    if not _NAME.fullmatch(name) or len(name) > 40:
        text = "Invalid scenario name."
        raise RequestError(errors.make_problem("bad-request", text, "A name looks like 'kill-leader'."))


async def _no_jobs(request: HttpRequest) -> None:
    """A job on a subtree fails where servers are killed beneath it."""
    await store.find_abandoned()
    jobs = await store.newest(clusters.get_cluster(request).name, None, MOST_LOOKED_AT)
    if any(job.state == "running" for job in jobs):
        raise RequestError(
            errors.make_problem(
                "invalid-state",
                "A subtree job is running, and a scenario could make it fail.",
                "Wait for it to finish, or cancel it.",
            )
        )
