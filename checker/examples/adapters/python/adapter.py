"""Connects raft.py to quorate: its storage, its transport and its clients' calls.

To test your own library, keep kit.py and kit_protocol.py, and rewrite this file. Run it with:

    npx quorate test -- python3 adapter.py
"""

import raft
from kit import File, Hello, Host, Message, Op, Setup, Start, State, serve

type Body = raft.Request | raft.Reply


class Storage:
    """Appends each new state to a simulated file, so the last record is the current state."""

    def __init__(self, file: File[raft.Saved]) -> None:
        self.file = file

    async def load(self) -> raft.Saved:
        # After a process crash, the file may hold records that were never synced. The member is
        # about to act on them, so a later power loss must not take them away.
        await self.file.sync("recovery")
        records = self.file.read()
        return records[-1] if records else raft.Saved()

    async def save(self, saved: raft.Saved) -> None:
        self.file.append(saved)
        await self.file.sync(f"term {saved.term}, last index {len(saved.log) - 1}")


class Member:
    def __init__(self, host: Host[Body], setup: Setup, storage: Storage, saved: raft.Saved) -> None:
        max_entries = 1 if "small-appends" in setup.options else 100
        self.host = host
        self.node = raft.Node(host.id, setup.voters, saved, storage, self.call, max_entries)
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

    async def perform(self, op: Op, arg: int) -> None:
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
    async def start(host: Host[Body]) -> Member:
        storage = Storage(host.open_file("state"))
        return Member(host, setup, storage, await storage.load())

    return start


if __name__ == "__main__":
    hello = Hello(
        name="small-raft",
        electionTicks=8,
        network="once",
        ops=["stall", "finish", "crash", "tornRestart"],
        answers=["propose"],
        deterministic=True,
    )
    serve(hello, raft.HEARTBEAT_SECONDS, reset, options=["small-appends"])
