"""API endpoints for the classroom, in which students take part in a leader election from their phones.

Participants use /api/phones, and the lecturer uses /api/classroom.

Participants need only read access. Their actions are not audited, because 300 students would flood the audit log.
"""

from django.http import HttpResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import permissions
from dashboard.accounts.api_request import ApiRequest
from dashboard.api import schemas
from dashboard.api.actions import EmptyRequest, get_hub, run_action
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.live.bridge_connection import CallError

router = Router(tags=["classroom"])
lecturer_router = Router(tags=["classroom"])


class PhoneResponse(Schema):
    # The participant's nickname in the `classroom` topic. Empty until the participant has joined.
    name: str = ""
    # The ID of the current question, if the participant has answered it.
    question: str = ""
    # The letter of the chosen option.
    answer: str = ""


class VoteRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    question: str
    option: str


class QuestionRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    text: str
    options: list[str]


class PresentRequest(Schema):
    model_config = ConfigDict(extra="forbid", strict=True)

    url: str


class CloseQuestionRequest(Schema):
    """``correct`` is the letter of the correct option. Omit it to close the voting without revealing the answer."""

    model_config = ConfigDict(extra="forbid", strict=True)

    correct: str = ""
    explanation: str = ""


@router.post("", response=PhoneResponse, summary="Join the classroom, or resume heartbeats")
async def join(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> PhoneResponse:
    return await _call_as_participant(request, "participant.join")


@router.post("/leave", response=PhoneResponse, summary="Close your phone's session")
async def leave(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> PhoneResponse:
    return await _call_as_participant(request, "participant.leave")


@router.post("/crash", response=PhoneResponse, summary="Stop your phone's heartbeats")
async def crash(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> PhoneResponse:
    return await _call_as_participant(request, "participant.crash")


@router.get("", response=PhoneResponse, summary="Get your phone and your vote")
async def get_participant(request: ApiRequest) -> PhoneResponse:
    return await _call_as_participant(request, "participant.read")


@router.post("/answer", response=PhoneResponse, summary="Cast or change your vote")
async def vote(request: ApiRequest, body: VoteRequest) -> PhoneResponse:
    return await _call_as_participant(request, "participant.answer", **body.dict())


async def _call_as_participant(request: ApiRequest, method: str, **parameters: str) -> PhoneResponse:
    if permissions.uses_api_token(request.auth):
        raise RequestError(
            errors.make_problem("not-permitted", "API tokens cannot join a class.", "Open /phone in a browser.")
        )
    try:
        return PhoneResponse(**await get_hub(request).call(method, parameters, request.auth.get_username()))
    except CallError as error:
        raise RequestError(error.problem) from None


@lecturer_router.post("/open", response=schemas.ActionResult, summary="Open the class to new phones")
async def open_class(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    return await run_action(request, "classroom.open")


@lecturer_router.post("/close", response=schemas.ActionResult, summary="Close the class to new phones")
async def close_class(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    return await run_action(request, "classroom.close")


@lecturer_router.post("/end", response=schemas.ActionResult, summary="End the class and close all phone sessions")
async def end_class(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    return await run_action(request, "classroom.end")


@lecturer_router.post("/show", response=schemas.ActionResult, summary="Present a page to the class")
async def present(request: ApiRequest, body: PresentRequest) -> HttpResponse:
    return await run_action(request, "classroom.show", url=body.url)


@lecturer_router.post("/question", response=schemas.ActionResult, summary="Ask the class a question")
async def ask_question(request: ApiRequest, body: QuestionRequest) -> HttpResponse:
    return await run_action(request, "classroom.question", **body.dict())


@lecturer_router.post("/question/close", response=schemas.ActionResult, summary="Close voting or reveal the answer")
async def close_question(request: ApiRequest, body: Body[CloseQuestionRequest | None] = None) -> HttpResponse:
    request_body = body or CloseQuestionRequest()
    return await run_action(request, "classroom.question.close", **request_body.dict())


@lecturer_router.post("/question/skip", response=schemas.ActionResult, summary="Remove the question")
async def skip_question(request: ApiRequest, body: Body[EmptyRequest | None] = None) -> HttpResponse:
    return await run_action(request, "classroom.question.skip")
