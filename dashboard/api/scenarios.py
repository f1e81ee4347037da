"""/api/scenarios: run scripted demonstrations in the lab."""

import re

from django.http import HttpResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api.actions import Command, EmptyRequest, execute_command
from dashboard.core import clusters, errors
from dashboard.core.errors import RequestError
from dashboard.jobs import store

router = Router(tags=["lab"])

PERMISSION = "scenario.run"

MAX_JOBS_CHECKED = 100

_SCENARIO_NAME_PATTERN = re.compile(r"[a-z]+(-[a-z]+)*")


class ScenarioRunResponse(Schema):
    """``run`` is the ID of the scenario run. The ``scenario`` topic reports its progress."""

    result: str = "ok"
    run: str


class ScenarioRunRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    # Whether to keep the lab in the scenario's final state for up to ten minutes before resetting it.
    hold: bool = False
    # Whether to pause between steps.
    slow: bool = False


@router.post("/{name}/run", response={202: ScenarioRunResponse}, summary="Run a scenario")
async def run(request: ApiRequest, name: str, body: Body[ScenarioRunRequest | None] = None) -> HttpResponse:
    await _check_request(request, name)
    await _check_no_running_jobs(request)
    options = body.model_dump(exclude_defaults=True) if body is not None else {}
    return await execute_command(request, Command(PERMISSION, name, {"name": name, **options}), status=202)


@router.post("/{name}/cancel", response={202: ScenarioRunResponse}, summary="Cancel the running scenario")
async def cancel(request: ApiRequest, name: str, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    await _check_request(request, name)
    return await execute_command(request, Command("scenario.cancel", name, {"name": name}), status=202)


@router.post("/{name}/reset", response={202: ScenarioRunResponse}, summary="Reset the lab after a scenario")
async def reset(request: ApiRequest, name: str, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    await _check_request(request, name)
    return await execute_command(request, Command("scenario.reset", name, {"name": name}), status=202)


async def _check_request(request: ApiRequest, name: str) -> None:
    await permissions.require(request.auth, PERMISSION)
    if not _SCENARIO_NAME_PATTERN.fullmatch(name) or len(name) > 40:
        message = "Invalid scenario name."
        raise RequestError(errors.make_problem("bad-request", message, "A name looks like 'kill-leader'."))


async def _check_no_running_jobs(request: ApiRequest) -> None:
    """Reject the request while a subtree job is running, because killing servers could make the job fail."""
    await store.close_abandoned()
    jobs = await store.list_recent(clusters.get_cluster(request).name, username=None, limit=MAX_JOBS_CHECKED)
    if any(job.state == "running" for job in jobs):
        raise RequestError(
            errors.make_problem(
                "invalid-state",
                "A subtree job is running, and a scenario could make it fail.",
                "Wait for it to finish, or cancel it.",
            )
        )
