"""The adapter for raft.py: its storage, its transport and its calls. Yours takes this one's place.

quorate test -- python3 adapter.py
"""

from dataclasses import dataclass

import raft
from kit import Hello, Host, Message, Setup, Start, State, serve

type Body = raft.Request | raft.Reply


@dataclass
class Storage:
    host: Host[Body]
    disks: dict[int, raft.Saved]

    def load(self) -> raft.Saved:
        return self.disks[self.host.id]

    async def save(self, saved: raft.Saved) -> None:
        await self.host.job("write", f"term {saved.term}, last index {len(saved.log) - 1}")
        self.disks[self.host.id] = saved


class Member:
    def __init__(self, host: Host[Body], setup: Setup, disks: dict[int, raft.Saved]) -> None:
        max_entries = 1 if "small-appends" in setup.options else 100
        self.host = host
        self.node = raft.Node(host.id, setup.voters, Storage(host, disks), self.call, max_entries)
        host.spawn(self.node.run())

    async def call(self, peer: int, request: raft.Request) -> raft.Reply | None:
        message = Message[Body](type(request).__name__, request, describe_request(request))
        try:
            reply = await self.host.call(peer, message, timeout=2 * raft.HEARTBEAT_SECONDS)
        except TimeoutError:
            return None
        assert isinstance(reply, raft.Reply)
        return reply

    async def receive(self, sender: int, request: Body) -> Message[Body]:
        assert not isinstance(request, raft.Reply)
        reply = await self.node.receive(sender, request)
        note = f"term {reply.term}, {'accepts' if reply.accepts else 'rejects'}"
        return Message(f"{type(request).__name__}Reply", reply, note)

    async def perform(self, op: str, arg: int) -> None:
        assert op == "propose"
        try:
            await self.node.write(arg)
        except raft.NotLeaderError:
            self.host.refuse(arg)
        except raft.LeadershipLostError:
            self.host.give_up(arg)
        else:
            self.host.ack(arg)

    def describe(self) -> State:
        node = self.node
        return State(
            applied=node.applied,
            leader=node.role == "leader",
            candidate=node.role == "candidate",
            term=node.saved.term,
            vote=node.saved.vote or 0,
            log=[entry.term for entry in node.saved.log[1:]],
            commit=node.commit,
        )


def describe_request(request: raft.Request) -> str:
    match request:
        case raft.RequestVote(term, last_term, last_index):
            return f"term {term}, last index {last_index}, last term {last_term}"
        case raft.AppendEntries(term, previous_index, _, entries, commit):
            return f"term {term}, after {previous_index}, entries {len(entries)}, commit {commit}"


def reset(setup: Setup) -> Start[Body]:
    disks = dict.fromkeys(setup.members, raft.Saved())
    return lambda host: Member(host, setup, disks)


if __name__ == "__main__":
    hello = Hello(
        name="small-raft",
        electionTicks=8,
        network="once",
        ops=["stall", "finish"],
        answers=["propose"],
        deterministic=True,
    )
    serve(hello, raft.HEARTBEAT_SECONDS, reset, options=["small-appends"])
