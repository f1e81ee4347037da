"""/api/phones: a person's own phone in a class. /api/classroom: what the lecturer does with all of them.

What a phone does to itself needs only the right to look, and has no row in the audit log: a class of 300 would fill it.
"""

from django.http import HttpRequest, HttpResponse
from ninja import Body, Router, Schema
from pydantic import ConfigDict

from dashboard.accounts import permissions
from dashboard.api import schemas
from dashboard.api.actions import EmptyRequest, act, hub
from dashboard.core import errors
from dashboard.core.errors import RequestError
from dashboard.live.bridge_connection import CallFailed

router = Router(tags=["classroom"])
lecturer = Router(tags=["classroom"])

PERMISSION = "scenario.run"


class PhoneResponse(Schema):
    name: str = ""
    """The name of your phone in the topic ``classroom``; '' if you have not joined."""
    question: str = ""
    """The id of the question that you have answered; '' if there is none now."""
    answer: str = ""
    """The letter that you have chosen."""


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
async def join(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> PhoneResponse:  # noqa: B008
    return await _do(request, "phone.join")


@router.post("/leave", response=PhoneResponse, summary="Close your phone's session")
async def leave(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> PhoneResponse:  # noqa: B008
    return await _do(request, "phone.leave")


@router.post("/crash", response=PhoneResponse, summary="Stop your phone's heartbeats")
async def crash(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> PhoneResponse:  # noqa: B008
    return await _do(request, "phone.crash")


@router.get("", response=PhoneResponse, summary="Get your phone and your vote")
async def read(request: HttpRequest) -> PhoneResponse:
    return await _do(request, "phone.read")


@router.post("/answer", response=PhoneResponse, summary="Cast or change your vote")
async def answer(request: HttpRequest, body: VoteRequest) -> PhoneResponse:
    return await _do(request, "phone.answer", **body.dict())


async def _do(request: HttpRequest, method: str, **parameters: str) -> PhoneResponse:
    if permissions.uses_api_token(request.auth):
        raise RequestError(
            errors.make_problem("not-permitted", "API tokens cannot join a class.", "Open /phone in a browser.")
        )
    try:
        return PhoneResponse(**await hub(request).call(method, parameters, request.auth.get_username()))
    except CallFailed as failed:
        raise RequestError(failed.problem) from None


@lecturer.post("/open", response=schemas.ActionResult, summary="Open the class to new phones")
async def open_(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    return await act(request, "classroom.open", permission=PERMISSION)


@lecturer.post("/close", response=schemas.ActionResult, summary="Close the class to new phones")
async def close(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    return await act(request, "classroom.close", permission=PERMISSION)


@lecturer.post("/end", response=schemas.ActionResult, summary="End the class and close all phone sessions")
async def end(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    return await act(request, "classroom.end", permission=PERMISSION)


@lecturer.post("/show", response=schemas.ActionResult, summary="Present a page to the class")
async def show(request: HttpRequest, body: PresentRequest) -> HttpResponse:
    return await act(request, "classroom.show", permission=PERMISSION, url=body.url)


@lecturer.post("/question", response=schemas.ActionResult, summary="Ask the class a question")
async def ask(request: HttpRequest, body: QuestionRequest) -> HttpResponse:
    return await act(request, "classroom.question", permission=PERMISSION, **body.dict())


@lecturer.post("/question/close", response=schemas.ActionResult, summary="Close voting or reveal the answer")
async def close_question(request: HttpRequest, body: CloseQuestionRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    happened = body or CloseQuestionRequest()
    return await act(request, "classroom.question.close", permission=PERMISSION, **happened.dict())


@lecturer.post("/question/skip", response=schemas.ActionResult, summary="Remove the question")
async def skip(request: HttpRequest, body: EmptyRequest | None = Body(None)) -> HttpResponse:  # noqa: B008
    return await act(request, "classroom.question.skip", permission=PERMISSION)
