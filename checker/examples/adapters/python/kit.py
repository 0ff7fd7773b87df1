"""quorate's kit for Python: the part of an adapter that is the same for every library.

`quorate test` must decide when each message arrives, each timer fires and each write reaches the
disk. So the kit gives every start of a member an asyncio event loop of its own, which runs only
during a command, and whose clock moves only in a tick. `asyncio.sleep`, `time.monotonic` and the
module `random` need no change in the library. Threads and sockets are reported as errors.

An adapter implements `Member`, and calls `serve`:

    def reset(setup: Setup) -> Start[Request]:
        return lambda host: Server(host, setup.voters)

    serve(Hello(electionTicks=8, network="once", ops=["stall", "finish"]), 0.05, reset)

A member reaches its peers, its clients and its disk through its `Host`. Throughout, the type
parameter M is the library's type of message. The guide's page kits.md is the reference.
"""

import argparse
import asyncio
import inspect
import itertools
import json
import logging
import os
import random
import sys
import threading
import time
import traceback
from collections import defaultdict
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal, Protocol, TextIO, override

from kit_protocol import Hello, JobKind, ListedJob, Op, RawCommand, SentMessage, State

__all__ = ["File", "Hello", "Host", "Member", "Message", "Op", "Setup", "Start", "State", "serve"]


def serve[M](
    hello: Hello,
    tick_seconds: float,
    reset: Callable[[Setup], Start[M]],
    options: Sequence[str] = (),
    request_ticks: int | None = None,
) -> None:
    """Responds to the commands on standard input, until that is closed.

    `reset` is called for each new cluster. Each of the `options` is on in half of the runs, unless
    a flag such as --pre-vote or --no-pre-vote fixes it.

    After `request_ticks`, a client gives up on its request. Set that only if the library leaves
    timeouts to its user, since it would hide a library that forgets a client.
    """
    settings = _Settings(hello, round(tick_seconds * 1e9), request_ticks)
    server = _Server(settings, reset, _parse_flags(options))
    responses = _reserve_standard_output()
    _simulate_clocks()
    _collect_logged_errors()
    sys.addaudithook(_refuse_escapes)
    threading.Thread(target=_watch_for_locks, args=[server, responses], daemon=True).start()

    # Commands arrive in batches, and one write for all of their responses is faster.
    encoder = json.JSONEncoder(separators=(",", ":"))
    for batch in _read_batches():
        for line in batch:
            responses.write(encoder.encode(server.respond(json.loads(line))) + "\n")
        responses.flush()
    server.close()


@dataclass(frozen=True)
class Setup:
    """A new cluster. `options` has the names of the options that are on in this run."""

    members: range
    voters: range
    options: frozenset[str]


type Start[M] = Callable[[Host[M]], Member[M] | Awaitable[Member[M]]]
"""Starts a member from its storage, inside its event loop. The previous start is frozen."""


class Member[M](Protocol):
    """One start of a member. Each call of a coroutine is a task, whose exception is a panic."""

    async def receive(self, sender: int, body: M, /) -> Message[M] | None:
        """Handles a message, and returns the reply to a `Host.call`. It must not change `body`."""

    async def perform(self, op: Op, arg: int, /) -> None:
        """Handles `propose`, and the optional commands that the kit leaves to the library."""

    def describe(self) -> State:
        """Returns the member's state."""


@dataclass(frozen=True)
class Message[M]:
    """What a member sends. `type` and `note` only appear in reports."""

    type: str
    body: M
    note: str = ""


class Host[M]:
    """The outside world of one start of a member: its network, its clients and its disk."""

    def __init__(self, cluster: _Cluster[M], command: RawCommand, now_ns: int) -> None:
        self.id = command["member"]
        self.started_by = command
        """`restart`, `crash` or `tornRestart`, for an adapter that simulates a disk by itself."""

        self._cluster = cluster
        self._loop = _Loop(now_ns)
        self._member: Member[M] | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._output: defaultdict[str, list[object]] = defaultdict(list)
        self._calls_by_position: dict[int, asyncio.Future[M]] = {}
        self._arrival_ticks_by_request: dict[int, int] = {}
        self._ticks = 0
        self._jobs: list[_Job] = []
        self._job_ids = itertools.count(1)
        self._is_stalled = False

    @property
    def role(self) -> _Role:
        """The member's first role. It is "standby" only if `hello` does not list `join`."""
        return self._cluster.roles[self.id]

    def send(self, to: int, message: Message[M]) -> None:
        """Puts a message on the network."""
        self._post(to, message, reply_to=None)

    async def call(self, to: int, request: Message[M], timeout: float) -> M:
        """Sends a request and returns its reply, or raises TimeoutError."""
        position = self._post(to, request, reply_to=None)
        self._calls_by_position[position] = self._loop.create_future()
        try:
            return await asyncio.wait_for(self._calls_by_position[position], timeout)
        finally:
            del self._calls_by_position[position]

    def open_file(self, name: str) -> File[Any]:
        """Opens a file on the member's simulated disk. It is empty at first."""
        return File(self, name, self._cluster.disks[self.id])

    async def job(
        self, kind: JobKind, note: str = "", *, queue: str = "", can_fail: bool = False
    ) -> None:
        """Waits until background work, such as applying entries, may take effect.

        While the member is stalled, quorate decides when that is, and a crash loses the job. The
        jobs of one `queue` end in order. A job that `can_fail` may raise OSError.
        """
        listed = ListedJob(id=next(self._job_ids), kind=kind, note=note, canFail=can_fail)
        job = _Job(listed, queue, self._loop.create_future())
        self._jobs.append(job)
        if not self._is_stalled:
            self._loop.call_soon(self._end_job, listed["id"], None)
        await job.ended

    def ack(self, write: int) -> None:
        """Tells the client of a write that it succeeded.

        Like the next three methods, it does nothing unless that client is waiting at this member.
        So a state machine may call it for every write that it applies.
        """
        self._finish_request(write, "acked", write)

    def refuse(self, write: int) -> None:
        """Tells the client of a write that it will never be applied."""
        self._finish_request(write, "refused", write)

    def give_up(self, request: int) -> None:
        """Tells the client of a write or a read that its outcome is unknown."""
        self._finish_request(request, "unknown", request)

    def answer_read(self, read: int, length: int) -> None:
        """Tells the client of a read how many writes it saw."""
        self._finish_request(read, "reads", (read, length))

    def tag(self, bug: str) -> None:
        """Marks this step as the one in which a known bug triggers."""
        self._report("triggered", bug)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        """Starts a task whose exception is a panic. asyncio would merely log it."""
        task = self._loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._check_finished_task)

    # An adapter needs nothing below this line, apart from `File`.

    def _respond(self, command: RawCommand) -> object:
        """Runs a command until the member is idle, and returns the response."""
        op, arg = command["op"], command["arg"]
        match op:
            case "restart" | "crash" | "tornRestart" | "join":
                if self.role != "standby" or "join" not in self._cluster.settings.hello["ops"]:
                    self.spawn(self._start())
            case "tick":
                self._tick()
            case "deliver":
                self._deliver(command["from"], command["body"])
            case "stall":
                self._is_stalled = True
            case "sync":
                self._is_stalled = False
                while self._jobs:
                    self._end_job(self._jobs[0].listed["id"], None)
            case "finish":
                self._end_job(arg, None)
            case "fail":
                self._end_job(arg, OSError("input/output error"))
            case _:
                self._perform(op, arg)
        self._loop.run_until_idle()

        stopped = State(applied=[], leader=False, voters=[])
        state = stopped if self._member is None else self._member.describe()
        output, self._output = self._output, defaultdict(list)
        return {"sent": [], **output, **state, "jobs": self._list_next_jobs()}

    async def _start(self) -> None:
        member = self._cluster.start(self)
        self._member = await member if inspect.isawaitable(member) else member

    def _tick(self) -> None:
        settings = self._cluster.settings
        self._ticks += 1
        self._loop.run_until_idle(settings.tick_ns)
        if settings.request_ticks is not None:
            for request, arrival in list(self._arrival_ticks_by_request.items()):
                if self._ticks - arrival >= settings.request_ticks:
                    self.give_up(request)

    def _perform(self, op: Op, arg: int) -> None:
        if op in ("propose", "read"):
            self._arrival_ticks_by_request[arg] = self._ticks

        if self._member is not None:
            self.spawn(self._member.perform(op, arg))
        elif op == "propose":
            self.refuse(arg)
        elif op == "read":
            self.give_up(arg)

    def _deliver(self, sender: int, position: int) -> None:
        async def receive(member: Member[M], body: M) -> None:
            if (reply := await member.receive(sender, body)) is not None:
                self._post(sender, reply, reply_to=position)

        envelope = self._cluster.messages[position]
        if envelope.reply_to is not None:
            call = self._calls_by_position.get(envelope.reply_to)
            if call is not None and not call.done():
                call.set_result(envelope.body)
        elif self._member is not None:
            self.spawn(receive(self._member, envelope.body))

    def _post(self, to: int, message: Message[M], reply_to: int | None) -> int:
        """A message never leaves the process. quorate gets its position in a list as its body."""
        position = len(self._cluster.messages)
        self._cluster.messages.append(_Envelope(message.body, reply_to))
        self._report(
            "sent", SentMessage(to=to, type=message.type, note=message.note, body=position)
        )
        return position

    def _finish_request(self, request: int, outcome: str, event: object) -> None:
        if self._arrival_ticks_by_request.pop(request, None) is not None:
            self._report(outcome, event)

    def _report(self, name: str, event: object) -> None:
        self._check_caller()
        self._output[name].append(event)

    def _check_caller(self) -> None:
        if threading.current_thread() is not threading.main_thread():
            _step.report_escape(f"the thread {threading.current_thread().name} used a member")
        elif _step.host is not self and not self._cluster.is_closed:
            _step.report_escape(f"n{self.id} was used from outside, as by a global object")

    def _end_job(self, job_id: int, error: OSError | None) -> None:
        job = next((job for job in self._jobs if job.listed["id"] == job_id), None)
        if job is None:
            return
        self._jobs.remove(job)
        if job.ended.cancelled():
            return
        if error is None:
            job.ended.set_result(None)
        else:
            job.ended.set_exception(error)

    def _list_next_jobs(self) -> list[ListedJob]:
        oldest_by_queue: dict[str, ListedJob] = {}
        for job in self._jobs:
            oldest_by_queue.setdefault(job.queue, job.listed)
        return list(oldest_by_queue.values())

    def _check_finished_task(self, task: asyncio.Task[None]) -> None:
        self._tasks.remove(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            _step.report_panic(error)


class File[R]:
    """A list of records on a simulated disk, which grows at its end like a write-ahead log.

    A power loss keeps only the records that were synced. A torn one may keep further records, but
    never one that follows a lost record of the same file.
    """

    def __init__(self, host: Host[Any], name: str, disk: list[_Write]) -> None:
        self._host = host
        self._name = name
        self._disk = disk

    def read(self) -> list[R]:
        """Returns the records, whether or not they are synced."""
        return [write.record for write in self._disk if write.file == self._name]

    def append(self, record: R) -> None:
        """Adds a record, without syncing it. The kit makes no copy, so never change the record."""
        self._host._check_caller()
        self._disk.append(_Write(self._name, record))

    async def sync(self, note: str = "", *, can_fail: bool = False) -> None:
        """Makes the records so far durable, like fsync. This is a job of the kind "write"."""
        writes = [write for write in self._disk if write.file == self._name and not write.is_synced]
        await self._host.job("write", note, queue=f"file {self._name}", can_fail=can_fail)
        for write in writes:
            write.is_synced = True


# Clusters


type _Role = Literal["voter", "learner", "standby"]


@dataclass(frozen=True)
class _Settings:
    hello: Hello
    tick_ns: int
    request_ticks: int | None


@dataclass(frozen=True)
class _Envelope[M]:
    body: M
    reply_to: int | None
    """For a reply, the position of its request."""


@dataclass(frozen=True)
class _Job:
    listed: ListedJob
    queue: str
    ended: asyncio.Future[None]


@dataclass
class _Write:
    file: str
    record: Any
    is_synced: bool = False


@dataclass
class _Server[M]:
    settings: _Settings
    reset: Callable[[Setup], Start[M]]
    flags: dict[str, bool | None]
    """Has every option. The value is None unless a flag fixes it."""
    clusters: dict[int, _Cluster[M]] = field(default_factory=dict)
    running_command: RawCommand | None = None

    def respond(self, command: RawCommand) -> object:
        random.seed(command["seed"])
        self.running_command, _step.panic = command, None
        try:
            response = self._dispatch(command)
        except Exception as error:  # noqa: BLE001
            _step.report_panic(error)
        self.running_command = _step.host = None

        if _step.escape is not None:
            return {"escaped": _step.escape}
        return response if _step.panic is None else {"panic": _step.panic}

    def close(self) -> None:
        for cluster in self.clusters.values():
            cluster.close()

    def _dispatch(self, command: RawCommand) -> object:
        match command["op"]:
            case "hello":
                return {**self.settings.hello, "version": 1, "clusters": True}
            case "reset":
                return self._reset_cluster(command)
            case _:
                return self.clusters[command["cluster"]].respond(command)

    def _reset_cluster(self, command: RawCommand) -> object:
        if old := self.clusters.pop(command["cluster"], None):
            old.close()
            # The old members' cleanup code may have failed, or drawn random numbers.
            _step.panic = None
            random.seed(command["seed"])

        options = []
        for name, flag in self.flags.items():
            is_drawn = random.random() < 0.5
            if is_drawn if flag is None else flag:
                options.append(name)

        members, voters = range(1, command["member"] + 1), range(1, command["arg"] + 1)
        setup = Setup(members, voters, frozenset(options))
        self.clusters[command["cluster"]] = _Cluster(self.settings, setup, self.reset(setup))
        return {"note": ", ".join(options)}


class _Cluster[M]:
    def __init__(self, settings: _Settings, setup: Setup, start: Start[M]) -> None:
        self.settings = settings
        self.start = start
        self.messages: list[_Envelope[M]] = []
        self.disks: dict[int, list[_Write]] = {id: [] for id in setup.members}
        self.roles: dict[int, _Role] = {
            id: "voter" if id in setup.voters else "standby" for id in setup.members
        }
        self.is_closed = False
        self._hosts: dict[int, Host[M]] = {}
        # Freeing a crashed member would run its `finally` blocks and finalizers, which could flush
        # what the library forgot to sync. So we keep it, with its tasks, until the run is over.
        self._crashed: list[tuple[Host[M], set[asyncio.Task[Any]]]] = []

    def respond(self, command: RawCommand) -> object:
        id = command["member"]
        match command["op"]:
            case "restart":
                self._lose_power(id, kept_writes=0)
                self._replace_host(command)
            case "tornRestart":
                self._lose_power(id, kept_writes=command["arg"])
                self._replace_host(command)
            case "crash":
                self._replace_host(command)
            case "join":
                self.roles[id] = "voter" if command["arg"] == 0 else "learner"

        host = _step.host = self._hosts[id]
        return host._respond(command)

    def close(self) -> None:
        """Ends the tasks now. Otherwise the garbage collector would end them in some later run."""
        self.is_closed = True
        for host in [*self._hosts.values(), *(host for host, _ in self._crashed)]:
            host._loop.cancel_tasks_and_close()

    def _replace_host(self, command: RawCommand) -> None:
        if old := self._hosts.get(command["member"]):
            self._crashed.append((old, asyncio.all_tasks(old._loop)))
        self._hosts[command["member"]] = Host(self, command, old._loop.now_ns if old else 0)

    def _lose_power(self, id: int, kept_writes: int) -> None:
        """Keeps the unsynced write number i only if bit i of `kept_writes` is set."""
        torn_files: set[str] = set()
        for i, write in enumerate([write for write in self.disks[id] if not write.is_synced]):
            if not kept_writes >> i & 1:
                torn_files.add(write.file)
            write.is_synced = write.file not in torn_files
        self.disks[id] = [write for write in self.disks[id] if write.is_synced]


# Simulated time


class _Loop(asyncio.BaseEventLoop):
    """An event loop without I/O, which jumps to its next timer instead of waiting for it."""

    def __init__(self, now_ns: int) -> None:
        super().__init__()
        self.now_ns = self._end_ns = now_ns
        # asyncio waits by calling `_selector.select`.
        self._selector = self

    def run_until_idle(self, duration_ns: int = 0) -> None:
        self._end_ns += duration_ns
        self.run_forever()

    def cancel_tasks_and_close(self) -> None:
        self.set_exception_handler(lambda _loop, _context: None)
        for task in asyncio.all_tasks(self):
            task.cancel()
        self.run_until_idle()
        self.close()

    def select(self, timeout: float | None) -> None:
        next_timer_ns = None if timeout is None else self.now_ns + round(timeout * 1e9)
        if next_timer_ns is not None and next_timer_ns <= self._end_ns:
            self.now_ns = next_timer_ns
        else:
            self.now_ns = self._end_ns
            self.stop()

    @override
    def time(self) -> float:
        return self.now_ns / 1e9

    @override
    def run_in_executor[*Args, T](
        self, executor: object, func: Callable[[*Args], T], *args: *Args
    ) -> asyncio.Future[T]:
        """Runs the function as a task instead of on a thread. `asyncio.to_thread` calls this."""

        async def run() -> T:
            return func(*args)

        return self.create_task(run())

    @override
    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Logs an exception that nobody handled, as asyncio does, unless an assertion failed."""
        if isinstance(error := context.get("exception"), AssertionError):
            _step.report_panic(error)
        else:
            super().default_exception_handler(context)

    def _write_to_self(self) -> None:
        """asyncio calls this in `call_soon_threadsafe`, to wake the loop."""
        if threading.current_thread() is not threading.main_thread():
            _step.report_escape(f"the thread {threading.current_thread().name} woke a member")

    def _process_events(self, _events: None) -> None:
        """There is no I/O to process."""


def _simulate_clocks() -> None:
    """Makes the clocks of the module `time` show the running member's time."""
    start_ns = 1_577_836_800 * 10**9  # 1 January 2020

    def simulate(real: Callable[[], float], is_in_ns: bool) -> Callable[[], float]:
        def read_clock() -> float:
            if _step.host is None:
                return real()
            now_ns = start_ns + _step.host._loop.now_ns
            return now_ns if is_in_ns else now_ns / 1e9

        return read_clock

    names = ["time", "monotonic", "perf_counter", "time_ns", "monotonic_ns", "perf_counter_ns"]
    clocks = [getattr(time, name) for name in names]
    simulated_by_id = {id(real): simulate(real, real.__name__.endswith("_ns")) for real in clocks}

    # `from time import monotonic` has copied the real function, so we search all modules. The
    # modules that wait for real threads keep it.
    for module_name, module in list(sys.modules.items()):
        if module_name not in ("threading", "queue"):
            for name, value in list(getattr(module, "__dict__", {}).items()):
                if id(value) in simulated_by_id:
                    setattr(module, name, simulated_by_id[id(value)])


# Panics, logged errors, and code that escapes the kit


@dataclass
class _Step:
    """What is known about the command that is running. Only one member runs at a time."""

    host: Host[Any] | None = None
    panic: str | None = None
    escape: str | None = None

    def report_panic(self, error: BaseException) -> None:
        self.panic = self.panic or _describe_error(error)

    def report_escape(self, problem: str) -> None:
        self.escape = self.escape or problem + _format_stack(traceback.extract_stack())


_step = _Step()


def _collect_logged_errors() -> None:
    """Wraps the factory of log records, since a handler would miss loggers that do not propagate."""
    create_record = logging.getLogRecordFactory()

    def create_and_collect(*args: object, **kwargs: object) -> logging.LogRecord:
        record = create_record(*args, **kwargs)
        if record.levelno >= logging.ERROR and _step.host is not None:
            error = record.exc_info[1] if record.exc_info else None
            if error is not None and error.__traceback__ is not None:
                text = f"{record.getMessage()}\n{_describe_error(error)}"
            else:
                text = record.getMessage() + _format_stack(traceback.extract_stack())
            _step.host._output["errors"].append(text)
        return record

    logging.setLogRecordFactory(create_and_collect)


_ESCAPES_BY_AUDIT_EVENT = {
    "_thread.start_joinable_thread": "started a thread",
    "_thread.start_new_thread": "started a thread",
    "socket.__new__": "opened a socket",
    "socket.getaddrinfo": "looked up a host name",
    "time.sleep": "called time.sleep",
}


def _refuse_escapes(event: str, _args: object) -> None:
    action = _ESCAPES_BY_AUDIT_EVENT.get(event)
    if action and _step.host and threading.current_thread() is threading.main_thread():
        _step.report_escape(f"n{_step.host.id} {action}, which the kit cannot simulate")
        raise RuntimeError("quorate's kit cannot simulate this")


def _watch_for_locks(server: _Server[Any], responses: TextIO) -> None:
    """Ends the process if one command has used no CPU time for two seconds.

    A `threading.Lock` blocks the only thread that runs members, so nobody can release it. An
    endless loop does use CPU time, and quorate reports it as a hang of the library.
    """
    while True:
        command, cpu_seconds = server.running_command, time.process_time()
        time.sleep(2)
        is_same_command = command is not None and command is server.running_command
        is_debugged = sys.monitoring.get_tool(sys.monitoring.DEBUGGER_ID) is not None
        if is_same_command and not is_debugged and time.process_time() - cpu_seconds < 0.002:
            break

    frame = sys._current_frames()[threading.main_thread().ident or 0]
    stack = _format_stack(traceback.extract_stack(frame))
    print(json.dumps({"escaped": f"a member is blocked, as on a lock{stack}"}), file=responses)
    responses.flush()
    os._exit(2)


def _describe_error(error: BaseException) -> str:
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    stack = _format_stack(traceback.extract_tb(error.__traceback__))
    return f"{type(error).__name__}: {error}{stack}"


def _format_stack(frames: traceback.StackSummary) -> str:
    """Omits directories, since the text is saved in files that other people get."""
    return "".join(
        f"\n    at {frame.name} ({Path(frame.filename).name}:{frame.lineno})"
        for frame in reversed(frames)
        if frame.filename != __file__ and Path(frame.filename).parent.name not in _HIDDEN_PACKAGES
    )


_HIDDEN_PACKAGES = ("asyncio", "logging")


# Input and output


def _parse_flags(options: Sequence[str]) -> dict[str, bool | None]:
    parser = argparse.ArgumentParser(description="An adapter for quorate test.")
    for name in options:
        parser.add_argument(f"--{name}", dest=name, action=argparse.BooleanOptionalAction)
    return vars(parser.parse_args())


def _reserve_standard_output() -> TextIO:
    """Returns standard output, and sends whatever the library prints to standard error instead."""
    responses = os.fdopen(os.dup(1), "w", encoding="utf-8")
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    return responses


def _read_batches() -> Iterator[list[bytes]]:
    """Yields the complete lines of each read from standard input."""
    partial = b""
    while data := os.read(0, 1 << 14):
        *lines, partial = (partial + data).split(b"\n")
        yield lines
