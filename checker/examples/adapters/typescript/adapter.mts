/**
 * Connects raft.mts to quorate: its storage, its transport and its clients' calls.
 *
 * To test your own library, keep kit.mts and kit-protocol.mts, and rewrite this file. Run it with:
 *
 *     npx quorate test -- node adapter.mts
 */

// The kit comes first, because it replaces the timers that the library uses.
import { serve, type Host, type Member, type Setup } from "./kit.mts";
import {
  emptyState,
  heartbeatMs,
  maxElectionMs,
  RaftNode,
  type PersistentState,
  type RaftMessage,
} from "./raft.mts";

await serve<RaftMessage>({
  hello: {
    name: "small-raft",
    electionTicks: maxElectionMs / heartbeatMs,
    network: "any",
    ops: ["stall", "finish", "crash", "tornRestart"],
    deterministic: true,
  },
  tickMs: heartbeatMs,
  options: ["small-appends"],
  reset: (setup) => (host) => startMember(host, setup),
});

/** Runs at a member's first start, and again after each of its crashes. */
async function startMember(host: Host<RaftMessage>, setup: Setup): Promise<Member<RaftMessage>> {
  // Storage: we append each new state to a simulated file, so its last record is the current state.
  // After a process crash, the file may hold records that were never synced. The node is about to act
  // on them, so we sync them before a power loss can take them away.
  const file = host.openFile<PersistentState>("state");
  await file.sync({ note: "recovery" });

  // The state machine is the list of the numbers that clients have written.
  const applied: number[] = [];

  const node = new RaftNode({
    id: host.id,
    voters: setup.voters,
    maxEntriesPerAppend: setup.options.has("small-appends") ? 1 : 100,
    state: file.read().at(-1) ?? emptyState,

    async save(state) {
      file.append(state);
      await file.sync({ note: `term ${state.term}, last index ${state.log.length}` });
    },

    send(to, message) {
      host.send(to, { type: message.type, note: summarize(message), body: message });
    },

    apply(value) {
      applied.push(value);
      host.ack(value);
    },
  });

  return {
    receive: (sender, message) => node.receive(sender, message),

    // The kit handles all other commands in `ops`, so this gets only `propose`.
    async perform(_op, value) {
      const isAppended = await node.propose(value);
      if (!isAppended) host.refuse(value);
    },

    // Only `applied` and `leader` are required. Each further field lets quorate check more.
    describe: () => ({
      applied,
      leader: node.role === "leader",
      candidate: node.role === "candidate",
      term: node.state.term,
      vote: node.state.votedFor ?? 0,
      log: node.state.log.map((entry) => entry.term),
      commit: node.commit,
    }),
  };
}

/** Describes a message for the report of a failure, as in "term 3, granted". */
function summarize(message: RaftMessage): string {
  switch (message.type) {
    case "RequestVote":
      return `term ${message.term}, last index ${message.lastIndex}, last term ${message.lastTerm}`;
    case "VoteReply":
      return `term ${message.term}, ${message.granted ? "granted" : "rejected"}`;
    case "AppendEntries":
      return `term ${message.term}, after index ${message.previousIndex}, entries ${message.entries.length}`;
    case "AppendReply":
      return `term ${message.term}, ${message.success ? "accepted" : "rejected"}, index ${message.index}`;
  }
}
