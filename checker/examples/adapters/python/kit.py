"""quorate's kit for Python. It speaks the protocol of `quorate test`, and knows no library.

An adapter implements `Member`, and calls `serve`:

    def reset(setup: Setup) -> Start[Request]:
        disks = {id: Disk() for id in setup.members}
        return lambda host: Server(host, disks[host.id])

    serve(Hello(electionTicks=8, network="once", ops=["stall", "finish"]), 0.05, reset)

Each start of a member has an asyncio event loop of its own, whose clock moves only in a tick. So
`asyncio.sleep`, `asyncio.timeout` and `loop.time` need no change, but `time.monotonic`, threads
and sockets do. The module `random` is seeded before each command. If the library iterates over a
set of strings, also set PYTHONHASHSEED.

A member reaches its peers, its clients and its disk through its `Host`. Throughout, the type
parameter M is the library's type of message.
"""

import argparse
import asyncio
import itertools
import json
import os
import random
import selectors
import sys
import traceback
from collections import defaultdict
from collections.abc import Callable, Coroutine, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, Protocol, Required, TypedDict, override


class Hello(TypedDict, total=False):
    """What the adapter can do. The protocol's reference explains each field."""

    electionTicks: Required[int]
    network: Required[Literal["any", "once", "stream"]]
    ops: Required[list[str]]
    name: str
    answers: list[Literal["propose", "read"]]
    deterministic: bool
    sizes: list[int]
    limits: list[str]


class State(TypedDict, total=False):
    """What a member shows of itself. The protocol's reference says what each field checks."""

    applied: Required[list[int]]
    leader: Required[bool]
    candidate: bool
    term: int
    vote: int
    log: list[int]
    first: int
    commit: int
    voters: list[int]
    outgoing: list[int]
    learners: list[int]
    votersIndex: int
    stopped: bool
    note: str


@dataclass(frozen=True)
class Setup:
    """A new cluster. `options` has the names of those that are on in this run."""

    members: range
    voters: range
    options: frozenset[str]


@dataclass(frozen=True)
class Message[M]:
    """What a member sends. `type` and `note` only appear in reports."""

    type: str
    body: M
    note: str = ""


class Member[M](Protocol):
    """One start of a member of the library. Each coroutine runs as a task of its own."""

    async def receive(self, sender: int, body: M, /) -> Message[M] | None:
        """Handles a message, and returns the reply to a `Host.call`. It must not change `body`."""

    async def perform(self, op: str, arg: int, /) -> None:
        """Handles `propose`, and the optional commands that are not about jobs."""

    def describe(self) -> State:
        """Returns the member's state."""


type Start[M] = Callable[[Host[M]], Member[M]]
"""Builds a member from what its storage has synced. It runs inside the member's event loop.

The tasks of the previous start are cancelled afterwards. If they can still write then, other than
after a `Host.job`, give the new member a copy of the storage.
"""

type JobKind = Literal["write", "snapshot", "apply"]


class Host[M]:
    """The outside world of one start of a member."""

    def __init__(self, id: int, network: list[_Envelope[M]]) -> None:
        self.id = id
        self._network = network
        self._loop = _Loop()
        self._loop.set_exception_handler(lambda _, context: self._fail(context.get("exception")))
        self._member: Member[M]
        self._tasks: set[asyncio.Task[None]] = set()
        self._error: BaseException | None = None
        self._events: defaultdict[str, list[object]] = defaultdict(list)
        self._calls: dict[int, asyncio.Future[M]] = {}
        self._jobs: list[_Job] = []
        self._job_ids = itertools.count(1)
        self._is_stalled = False

    def send(self, to: int, message: Message[M]) -> None:
        """Puts a message on the network."""
        self._post(to, message, None)

    async def call(self, to: int, request: Message[M], timeout: float) -> M:
        """Sends a request and returns its reply, or raises TimeoutError."""
        position = self._post(to, request, None)
        self._calls[position] = self._loop.create_future()
        try:
            return await asyncio.wait_for(self._calls[position], timeout)
        finally:
            del self._calls[position]

    async def job(
        self, kind: JobKind, note: str = "", *, queue: str = "", can_fail: bool = False
    ) -> None:
        """Waits until work that takes time, such as a write to disk, may take effect.

        While the member is stalled, quorate decides when that is, and a crash loses the job. Jobs
        of one `queue` end in order. One that `can_fail` may raise OSError.
        """
        job = _Job(next(self._job_ids), kind, note, queue, can_fail, self._loop.create_future())
        self._jobs.append(job)
        if not self._is_stalled:
            self._loop.call_soon(self._end_job, job.id, None)
        await job.ended

    def ack(self, write: int) -> None:
        """Tells the client of a write that it is done."""
        self._events["acked"].append(write)

    def refuse(self, write: int) -> None:
        """Tells the client of a write that it will never be applied."""
        self._events["refused"].append(write)

    def give_up(self, request: int) -> None:
        """Tells the client of a write or a read that its outcome is unknown."""
        self._events["unknown"].append(request)

    def answer_read(self, read: int, length: int) -> None:
        """Tells the client of a read how many writes it has seen."""
        self._events["reads"].append((read, length))

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Starts a task whose exception is a panic. That of another shows only once it is freed."""
        task = self._loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._reap)

    # An adapter needs nothing below this line, apart from `serve`.

    def _start(self, start: Start[M]) -> None:
        async def build() -> None:
            self._member = start(self)

        self.spawn(build())

    def _respond(self, command: _Command, tick_seconds: float) -> object:
        """Carries out a command and all that follows from it, and returns the answer."""
        match op := command["op"]:
            case "restart" | "tick":
                pass
            case "deliver":
                self._deliver(command["from"], command["body"])
            case "stall":
                self._is_stalled = True
            case "sync":
                self._is_stalled = False
                while self._jobs:
                    self._end_job(self._jobs[0].id, None)
            case "finish":
                self._end_job(command["arg"], None)
            case "fail":
                self._end_job(command["arg"], OSError("input/output error"))
            case _:
                self.spawn(self._member.perform(op, command["arg"]))
        self._loop.run_until_idle(tick_seconds if op == "tick" else 0)

        if self._error is not None:
            raise self._error
        events, self._events = self._events, defaultdict(list)
        return {"sent": [], **events, **self._member.describe(), "jobs": self._list_next_jobs()}

    def _deliver(self, sender: int, position: int) -> None:
        async def receive(body: M) -> None:
            if (reply := await self._member.receive(sender, body)) is not None:
                self._post(sender, reply, position)

        envelope = self._network[position]
        if envelope.request is None:
            self.spawn(receive(envelope.body))
        elif (call := self._calls.get(envelope.request)) is not None and not call.done():
            call.set_result(envelope.body)

    def _post(self, to: int, message: Message[M], request: int | None) -> int:
        """A message never leaves the process. quorate gets its position as its body."""
        position = len(self._network)
        self._network.append(_Envelope(message.body, request))
        sent = {"to": to, "type": message.type, "note": message.note or None, "body": position}
        self._events["sent"].append(sent)
        return position

    def _end_job(self, id: int, error: OSError | None) -> None:
        job = next((job for job in self._jobs if job.id == id), None)
        if job is None:
            return
        self._jobs.remove(job)
        if job.ended.cancelled():
            return
        if error is None:
            job.ended.set_result(None)
        else:
            job.ended.set_exception(error)

    def _list_next_jobs(self) -> list[object]:
        first_by_queue: dict[str, _Job] = {}
        for job in self._jobs:
            first_by_queue.setdefault(job.queue, job)
        return [
            {"id": job.id, "kind": job.kind, "note": job.note or None, "canFail": job.can_fail}
            for job in first_by_queue.values()
        ]

    def _reap(self, task: asyncio.Task[None]) -> None:
        self._tasks.remove(task)
        if not task.cancelled():
            self._fail(task.exception())

    def _fail(self, error: BaseException | None) -> None:
        self._error = self._error or error

    def _crash(self) -> None:
        """Ends the tasks now, or the garbage collector would run their cleanup at any time."""
        self._is_stalled = True
        self._network = []
        for task in asyncio.all_tasks(self._loop):
            task.cancel()
        self._loop.run_until_idle(0)
        self._loop.close()


def serve[M](
    hello: Hello,
    tick_seconds: float,
    reset: Callable[[Setup], Start[M]],
    options: Sequence[str] = (),
) -> None:
    """Answers the commands on standard input, until that is closed.

    `reset` prepares the storage of a new cluster. Each of the `options` is on in half of the runs,
    unless a flag such as --pre-vote or --no-pre-vote fixes it.
    """
    parser = argparse.ArgumentParser(description="An adapter for quorate test.")
    for name in options:
        parser.add_argument(f"--{name}", dest=name, action=argparse.BooleanOptionalAction)
    fixed: dict[str, bool | None] = vars(parser.parse_args())
    clusters: dict[int, _Cluster[M]] = {}

    def respond(command: _Command) -> object:
        random.seed(command["seed"])
        if command["op"] == "hello":
            return {**hello, "version": 1, "clusters": True}
        if command["op"] != "reset":
            return clusters[command["cluster"]].respond(command, tick_seconds)

        drawn = {name: random.random() < 0.5 for name in options}
        on = [name for name in options if (drawn if fixed[name] is None else fixed)[name]]
        setup = Setup(range(1, command["member"] + 1), range(1, command["arg"] + 1), frozenset(on))
        if old := clusters.pop(command["cluster"], None):
            old.close()
        clusters[command["cluster"]] = _Cluster(reset(setup))
        return {"note": ", ".join(on)}

    # Whatever the library prints must not be taken for an answer.
    answers, sys.stdout = sys.stdout, sys.stderr
    encoder = json.JSONEncoder(separators=(",", ":"))
    # Commands arrive in batches, and one write for all of their answers is faster.
    for batch in _read_batches():
        for line in batch:
            try:
                answer = respond(json.loads(line))
            except Exception as error:  # noqa: BLE001
                answer = {"panic": _describe_panic(error)}
            answers.write(encoder.encode(answer) + "\n")
        answers.flush()
    for cluster in clusters.values():
        cluster.close()


def _read_batches() -> Iterator[list[str]]:
    """Yields the whole lines of each read from standard input."""
    partial = ""
    while data := os.read(sys.stdin.fileno(), 1 << 14):
        *lines, partial = (partial + data.decode()).split("\n")
        yield lines


type _Command = dict[str, Any]


@dataclass(frozen=True)
class _Envelope[M]:
    body: M
    request: int | None
    """For a reply, the position of its request."""


@dataclass(frozen=True)
class _Job:
    id: int
    kind: JobKind
    note: str
    queue: str
    can_fail: bool
    ended: asyncio.Future[None]


class _Cluster[M]:
    def __init__(self, start: Start[M]) -> None:
        self._start = start
        self._hosts: dict[int, Host[M]] = {}
        self._network: list[_Envelope[M]] = []

    def respond(self, command: _Command, tick_seconds: float) -> object:
        id = command["member"]
        if command["op"] != "restart":
            return self._hosts[id]._respond(command, tick_seconds)

        old, self._hosts[id] = self._hosts.get(id), Host(id, self._network)
        try:
            self._hosts[id]._start(self._start)
            return self._hosts[id]._respond(command, tick_seconds)
        finally:
            if old is not None:
                old._crash()

    def close(self) -> None:
        for host in self._hosts.values():
            host._crash()


class _Clock(selectors.SelectSelector):
    """Where an event loop would wait, this jumps to its next timer, or stops it at `end`."""

    # A sum of floats may miss the end of a tick by a little.
    ROUNDING = 1e-6

    def __init__(self, stop: Callable[[], None]) -> None:
        super().__init__()
        self.now = self.end = 0.0
        self._stop = stop

    @override
    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if timeout is not None and self.now + timeout <= self.end + self.ROUNDING:
            self.now += timeout
        else:
            self.now = max(self.now, self.end)
            self._stop()
        return []


class _Loop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        self._clock = _Clock(self.stop)
        super().__init__(self._clock)

    @override
    def time(self) -> float:
        return self._clock.now

    def run_until_idle(self, seconds: float) -> None:
        self._clock.end += seconds
        self.run_forever()


def _describe_panic(error: BaseException) -> str:
    """Adds the stack, without directories, since the text is saved in files that others get."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    frames = reversed(traceback.extract_tb(error.__traceback__))
    stack = [
        f"    at {frame.name} ({Path(frame.filename).name}:{frame.lineno})"
        for frame in frames
        if frame.filename != __file__
    ]
    return "\n".join([f"{type(error).__name__}: {error}", *stack])
