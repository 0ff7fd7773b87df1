"""A small Raft with asyncio tasks, as in Figure 2 of the paper. It stands in for your library."""

import asyncio
import contextlib
import random
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from typing import Literal, Protocol

HEARTBEAT_SECONDS = 0.05
ELECTION_SECONDS = (4 * HEARTBEAT_SECONDS, 8 * HEARTBEAT_SECONDS)


@dataclass(frozen=True)
class Entry:
    term: int
    value: int | None = None


@dataclass(frozen=True)
class Saved:
    """The persistent state. The log begins with a placeholder, so that positions are indexes."""

    term: int = 0
    vote: int | None = None
    log: tuple[Entry, ...] = (Entry(0),)


@dataclass(frozen=True)
class RequestVote:
    term: int
    last_term: int
    last_index: int


@dataclass(frozen=True)
class AppendEntries:
    term: int
    previous_index: int
    previous_term: int
    entries: tuple[Entry, ...]
    commit: int


@dataclass(frozen=True)
class Reply:
    term: int
    accepts: bool


type Request = RequestVote | AppendEntries

type Transport = Callable[[int, Request], Awaitable[Reply | None]]
"""Calls a peer. It returns None if no reply comes."""


class Storage(Protocol):
    async def save(self, saved: Saved) -> None:
        """Returns once the state is durable."""


class NotLeaderError(Exception):
    """The write will never be applied."""


class LeadershipLostError(Exception):
    """The write may still be applied."""


class Node:
    def __init__(
        self,
        id: int,
        voters: Sequence[int],
        saved: Saved,
        storage: Storage,
        call: Transport,
        max_entries: int,
    ) -> None:
        self.saved = saved
        self.role: Literal["follower", "candidate", "leader"] = "follower"
        self.commit = 0
        self._id = id
        self._peers = [voter for voter in voters if voter != id]
        self._quorum = len(voters) // 2 + 1
        self._storage = storage
        self._call = call
        self._max_entries = max_entries
        self._votes: set[int] = set()
        self._matched: dict[int, int] = {}
        self._tasks = asyncio.TaskGroup()
        self._heard = asyncio.Event()
        # This condition's lock guards the whole state, even while the state is being saved.
        self._changed = asyncio.Condition()

    @property
    def applied(self) -> list[int]:
        committed = self.saved.log[: self.commit + 1]
        return [entry.value for entry in committed if entry.value is not None]

    async def run(self) -> None:
        """Starts an election whenever the election timeout passes without word from a leader."""
        async with self._tasks:
            while True:
                self._heard.clear()
                try:
                    await asyncio.wait_for(self._heard.wait(), random.uniform(*ELECTION_SECONDS))
                except TimeoutError:
                    await self._campaign()

    async def write(self, value: int) -> None:
        """Returns once the value is committed."""
        async with self._changed:
            if self.role != "leader":
                raise NotLeaderError
            term, index = self.saved.term, len(self.saved.log)
            await self._append(Entry(term, value))
            await self._changed.wait_for(lambda: self.commit >= index or not self._leads(term))
            if not self._leads(term):
                raise LeadershipLostError

    async def receive(self, sender: int, request: Request) -> Reply:
        async with self._changed:
            await self._observe_term(request.term)
            if request.term < self.saved.term:
                accepts = False
            elif isinstance(request, RequestVote):
                accepts = await self._vote(sender, request)
            else:
                accepts = await self._follow(request)
            return Reply(self.saved.term, accepts)

    async def _vote(self, candidate: int, request: RequestVote) -> bool:
        log = self.saved.log
        is_behind = (request.last_term, request.last_index) < (log[-1].term, len(log) - 1)
        if is_behind or self.saved.vote not in (None, candidate):
            return False
        await self._save(replace(self.saved, vote=candidate))
        self._heard.set()
        return True

    async def _follow(self, request: AppendEntries) -> bool:
        self.role = "follower"
        self._heard.set()
        log, start = self.saved.log, request.previous_index + 1
        if start > len(log) or log[start - 1].term != request.previous_term:
            return False

        # A delayed request must not truncate the entries that a later request has appended.
        end = start + len(request.entries)
        if log[start:end] != request.entries:
            await self._save(replace(self.saved, log=log[:start] + request.entries))
        self.commit = max(self.commit, min(request.commit, end - 1))
        return True

    async def _campaign(self) -> None:
        async with self._changed:
            if self.role == "leader":
                return
            await self._save(replace(self.saved, term=self.saved.term + 1, vote=self._id))
            self.role, self._votes = "candidate", set()
            log = self.saved.log
            request = RequestVote(self.saved.term, log[-1].term, len(log) - 1)
            for peer in self._peers:
                self._tasks.create_task(self._ask_for_vote(peer, request))
            await self._count_vote(self._id)

    async def _ask_for_vote(self, peer: int, request: RequestVote) -> None:
        if (reply := await self._call(peer, request)) is None:
            return
        async with self._changed:
            await self._observe_term(reply.term)
            if reply.accepts and self.role == "candidate" and self.saved.term == request.term:
                await self._count_vote(peer)

    async def _count_vote(self, voter: int) -> None:
        self._votes.add(voter)
        if len(self._votes) < self._quorum:
            return
        self.role, self._matched = "leader", dict.fromkeys(self._peers, 0)
        for peer in self._peers:
            self._tasks.create_task(self._replicate(peer, self.saved.term, len(self.saved.log)))
        await self._append(Entry(self.saved.term))

    async def _replicate(self, peer: int, term: int, next_index: int) -> None:
        """Keeps one call to a follower in flight, for as long as this member leads the term."""
        while request := await self._prepare_append(term, next_index):
            if (reply := await self._call(peer, request)) is None:
                continue
            async with self._changed:
                await self._observe_term(reply.term)
                if not self._leads(term):
                    return
                if reply.accepts:
                    next_index += len(request.entries)
                    self._matched[peer] = next_index - 1
                    self._advance_commit()
                else:
                    next_index -= 1
                if next_index == len(self.saved.log):
                    await self._wait_for_entry(next_index)

    async def _prepare_append(self, term: int, start: int) -> AppendEntries | None:
        async with self._changed:
            if not self._leads(term):
                return None
            log = self.saved.log
            entries = log[start : start + self._max_entries]
            return AppendEntries(term, start - 1, log[start - 1].term, entries, self.commit)

    async def _wait_for_entry(self, index: int) -> None:
        """Waits until the log has an entry at `index`, or a heartbeat is due."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(HEARTBEAT_SECONDS):
                await self._changed.wait_for(lambda: index < len(self.saved.log))

    async def _append(self, entry: Entry) -> None:
        await self._save(replace(self.saved, log=(*self.saved.log, entry)))
        self._advance_commit()

    def _advance_commit(self) -> None:
        lengths = sorted([len(self.saved.log) - 1, *self._matched.values()])
        index = lengths[-self._quorum]
        if self.saved.log[index].term == self.saved.term:
            self.commit = max(self.commit, index)
        self._changed.notify_all()

    async def _observe_term(self, term: int) -> None:
        if term > self.saved.term:
            self.role = "follower"
            await self._save(replace(self.saved, term=term, vote=None))
            self._changed.notify_all()

    async def _save(self, saved: Saved) -> None:
        await self._storage.save(saved)
        self.saved = saved

    def _leads(self, term: int) -> bool:
        return self.role == "leader" and self.saved.term == term
