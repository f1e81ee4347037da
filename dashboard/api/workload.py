"""/api/workload: start, stop and clear a workload, which creates tasks for the lab's nodes to process."""

from django.http import HttpResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts.api_request import ApiRequest
from dashboard.api import schemas
from dashboard.api.actions import EmptyRequest, run_action

router = Router(tags=["lab"])


class WorkloadRequest(Schema):
    """The parameters of a workload.

    Set ``tasks`` to create that many tasks at once. Alternatively, set ``rate`` to the number of tasks to create per
    second, and ``seconds`` to the duration. ``work`` is the processing time of each task, in milliseconds.
    """

    model_config = ConfigDict(extra="forbid", strict=True)

    tasks: int = 0
    rate: int = 0
    seconds: int = 60
    work: int = 20


class WorkloadStarted(schemas.ActionResult):
    tasks: int = 0
    first: int = 0


class WorkloadEnded(schemas.ActionResult):
    tasks: int = 0
    deleted: int = 0


@router.post("", response={201: WorkloadStarted}, summary="Start a workload")
async def start(request: ApiRequest, body: WorkloadRequest) -> HttpResponse:
    return await run_action(request, "workload.start", status=201, **body.dict())


@router.post("/stop", response=WorkloadEnded, summary="Stop creating tasks")
async def stop(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    return await run_action(request, "workload.stop")


@router.post("/clear", response=WorkloadEnded, summary="Delete the workload and its znodes")
async def clear(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    return await run_action(request, "workload.clear")
