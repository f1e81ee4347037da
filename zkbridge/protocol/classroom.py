"""Topic ``classroom``: the phones of a class that takes part in a lab, each as a candidate in the class's own election.
Also its calls."""

from __future__ import annotations

from typing import Literal

from zkbridge.protocol.base import Message, Ms, Request

CLASS = "/class"
"""The election of the phones. A candidate is an ephemeral sequential znode ``/class/c_N``, and its data are the name of
its phone."""

MOST = 350
"""Phones that can be in line at the same time."""

Why = Literal["", "left", "crashed", "asleep", "lost", "dismissed"]


class Phone(Message, frozen=True):
    """One phone, by its name."""

    state: Literal["in", "silent", "gone"]
    """``in``: it has a znode, and its session is alive; ``silent``: it still has a znode, but its session gets no more
    pings, and will expire; ``gone``: its znode was deleted."""
    since: Ms
    """When ``state`` began."""
    number: int
    """The number at the end of the name of its znode, or of its last one. The phones stand in line by this number."""
    reason: Why = ""
    """Why it is silent or gone. If it is ``in``: why its znode before this one was deleted.

    ``left``: it closed its session. ``crashed``: its owner pressed 'Crash'. ``asleep``: its page was closed, or does
    not answer. ``lost``: its session or its znode ended though it was awake. ``dismissed``: the lecturer ended all
    sessions."""
    watches: str = ""
    """The name of the phone whose znode it watches. '' if it leads, or does not watch anything yet."""
    fired_at: Ms | None = None
    """When its watch fired the last time."""
    fired_by: str = ""
    """The name of the phone whose znode was deleted then."""


class Departure(Message, frozen=True):
    """The end of a phone's znode, and whom that woke."""

    name: str
    number: int
    at: Ms
    """When the znode was deleted."""
    reason: Why
    was_leader: bool = False
    """Whether the phone led."""
    silent_since: Ms | None = None
    """Since when it had been silent. The session lived on from then until ``at``."""
    notified: list[str] = []
    """The phones whose watch fired because of it."""
    remaining_count: int = 0
    """How many znodes were left in line."""


class Wave(Message, frozen=True):
    """Several phones that went at about the same time."""

    departed_count: int
    notified_count: int
    """How many of the others were woken by that."""
    since: Ms
    """When the first one went."""
    until: Ms
    reason: Why = ""
    """'' if it was not the same for all."""


class Question(Message, frozen=True):
    """What the class is asked before something happens. The right answer is nowhere in the topic until then."""

    id: str
    text: str
    options: dict[str, str]
    """The possible answers, by their letters: ``a``, ``b`` …"""
    answers: dict[str, int] = {}
    """How many have chosen each option."""
    participant_count: int = 0
    """How many phones are in line, together with the others who have answered."""
    open: bool = False
    """Whether people can answer, and change their answer."""
    correct: str = ""
    """The letter of the right answer; '' until it has happened."""
    explanation: str = ""
    """Why that is right: one or two sentences."""
    source: Literal["lecturer", "scenario"] = "lecturer"
    """Who says what was right."""


class Classroom(Message, frozen=True):
    """The same value for everybody. A phone knows its name, and finds its place in it."""

    admission: Literal["", "open", "closed"] = ""
    """``closed``: only phones that are in line can return. '' if there is no lab, or if this is not known now."""
    timeout: int = 0
    """The timeout of the phones' sessions, ms."""
    phones: dict[str, Phone] = {}
    """Those in line, and those that are gone but whose page is open, or that went within the last 10 s."""
    leader: str = ""
    """The phone that was elected, as long as it has its znode. It may be silent; then nobody does its work."""
    last: Departure | None = None
    """The last phone that went."""
    wave: Wave | None = None
    """Set if several phones went at about the same time as the last one."""
    question: Question | None = None
    unreachable: bool = False
    """No server answers any phone, so nobody can lead, whatever the rest says."""
    follow_url: str = ""
    """What the lecturer shows, for whoever wants to follow: the address of a page, with its query. '' if nothing."""


class Login(Request, frozen=True):
    """``phone.join``, ``phone.leave``, ``phone.crash``: what the phone of the login ``by`` does."""

    by: str


class Named(Message, frozen=True):
    """What belongs to a login: the name of its phone, and its answer to the question that is asked."""

    name: str = ""
    """'' if it has not taken part."""
    question: str = ""
    """The id of the question that it has answered; '' if there is none."""
    answer: str = ""


class Answer(Request, frozen=True):
    """``phone.answer``: the login ``by`` chooses an option of a question. A closed class requires a phone."""

    by: str
    question: str
    option: str


class Ask(Request, frozen=True):
    """``classroom.question``: ask the class, in place of the question before. ``options``: two to six answers."""

    text: str
    options: list[str]
    source: Literal["lecturer", "scenario"] = "lecturer"


class Opened(Message, frozen=True):
    """The id of the question that is asked now."""

    id: str


class Show(Request, frozen=True):
    """``classroom.show``: let the class follow to this address of a page; '' ends it."""

    url: str


class Close(Request, frozen=True):
    """``classroom.question.close``: close the voting, and reveal the answer if ``correct`` is given."""

    correct: str = ""
    explanation: str = ""


class Heard(Request, frozen=True):
    """``phone.heard``: logins whose pages have answered within the last seconds. Each web process says this once a
    second, while pages show the class."""

    logins: list[str]


class Nothing(Request, frozen=True):
    """``classroom.open``, ``classroom.close``, ``classroom.end``, ``classroom.question.skip``"""
