/**
 * Compares the stalled disk of model/raft/disk.ts with a plain queue of writes, on which its design
 * rests. Both run two members on a network that delays and reorders messages. In every state the power
 * may fail at one member. All that can happen afterwards depends only on the outcome of that.
 */

import { isEqual, pick } from "es-toolkit";
import { expect, test } from "vitest";

import { awaitsDisk, listRestartStates, stallDisk } from "#model/cluster/faults/power-loss.ts";
import { messageKey, nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import { applyStall, withoutDisk, type Storage } from "#model/raft/disk.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, StoredState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { buildLeader, buildNode, buildPeerProgress, buildRules } from "#test/support/builders.ts";

const rules = buildRules({ members: [1, 2], checkQuorum: false });
const leader = buildLeader({ progress: [1, 2].map((id) => buildPeerProgress(id)) });
const follower = buildNode({ id: 2, lead: 1, vote: 1, commit: 6 });

/** The member that loses power. The other one has instant writes. */
interface Server {
  readonly node: NodeState;
  readonly key: string;
  readonly isBlocked: boolean;
  /** The commit index of which its clients have been told. */
  readonly acknowledged: number;
  /** What it may find on its disk if the power fails now. */
  readonly disks: readonly StoredState[];
  readonly finishStep: (result: RaftStepResult) => Move;
  readonly listDiskMoves: () => Move[];
}

type Move = readonly [next: Server, sent: readonly Message[]];

const toStored = (node: StoredState) => pick(node, ["term", "vote", "commit", "log"]);

function createStallingServer(storage: Storage, node: NodeState): Server {
  return {
    node: withoutDisk(node),
    key: nodeStateKey(node),
    isBlocked: awaitsDisk(node),
    acknowledged: node.commit,
    disks: listRestartStates(node, rules),
    finishStep(whole) {
      const result = node.disk ? applyStall(node, whole, rules, storage) : whole;
      return [createStallingServer(storage, result.node), result.sent];
    },
    listDiskMoves: () =>
      node.disk ? [] : [[createStallingServer(storage, stallDisk(node, rules)!), []]],
  };
}

/** One thing that a queue does when its turn comes. */
interface Job {
  readonly write?: Partial<StoredState>;
  readonly send?: Message;
  readonly acknowledge?: number;
  readonly unblocks?: true;
}

function createQueueingServer(
  storage: Storage,
  node: NodeState,
  disk = toStored(node),
  jobs: readonly Job[] = [],
  acknowledged: number = node.commit,
): Server {
  return {
    node,
    key: nodeStateKey(node) + JSON.stringify([disk, jobs, acknowledged]),
    isBlocked: jobs.some(({ unblocks }) => unblocks),
    acknowledged,
    disks: [disk],
    finishStep({ node: after, sent }) {
      const isWriting = !isEqual(toStored(node), toStored(after));
      const sync = isWriting ? storage.sync!(node, after) : "background";
      const writes = isWriting ? [...(storage.writes?.(node, after) ?? []), toStored(after)] : [];
      const queue: Job[] = [...jobs, ...writes.map((write) => ({ write }))];
      const isUnsynced = queue.some(({ write }) => write);
      const held = sent.filter(
        (each) => sync === "beforeSend" || (isUnsynced && storage.holds?.(each, node, after)),
      );
      queue.push(...held.map((send) => ({ send })));
      if (sync !== "background") queue.push({ acknowledge: after.commit, unblocks: true });
      const told = sync === "beforeSend" ? acknowledged : after.commit;
      return [
        createQueueingServer(storage, after, disk, queue, told),
        sent.filter((each) => !held.includes(each)),
      ];
    },
    listDiskMoves() {
      const [job, ...rest] = jobs;
      if (job === undefined) return [];
      const { write, send, acknowledge = acknowledged } = job;
      return [
        [
          createQueueingServer(storage, node, { ...disk, ...write }, rest, acknowledge),
          send ? [send] : [],
        ],
      ];
    },
  };
}

interface World {
  readonly server: Server;
  readonly peer: NodeState;
  readonly inFlight: readonly Message[];
  /** What may still happen once: a client's write, and an election timeout. */
  readonly requests: readonly ("propose" | "tick")[];
}

/** Lists the steps of a member, each with what it leaves of the world. */
function listSteps(node: NodeState, world: World): [RaftStepResult, World][] {
  const steps: [RaftStepResult, World][] = [];
  for (const [i, message] of world.inFlight.entries()) {
    if (message.to !== node.id) continue;
    const result = stepNodeUnfrozen(node, { kind: "deliver", message, draws: "open" }, rules);
    steps.push([result, { ...world, inFlight: world.inFlight.toSpliced(i, 1) }]);
  }
  const kind = node.role === "leader" ? "propose" : "tick";
  if (!world.requests.includes(kind)) return steps;
  const due = kind === "tick" ? { ...node, electionElapsed: 2 * rules.electionTick } : node;
  const result = stepNodeUnfrozen(due, { kind, fires: true, draws: "open" }, rules);
  return [
    ...steps,
    [result, { ...world, requests: world.requests.filter((each) => each !== kind) }],
  ];
}

/** Maps each outcome of a power loss to the sets of the server's messages that may then be in flight. */
function listOutcomes(first: Server, other: NodeState): Map<string, Set<string>> {
  const worlds = new Map<string, World>();
  function add(world: World, sent: readonly Message[]): void {
    const { server, peer, requests } = world;
    const inFlight = [...world.inFlight, ...sent];
    const key = [server.key, nodeStateKey(peer), inFlight.map(messageKey).sort(), requests].join(
      " ",
    );
    if (!worlds.has(key)) worlds.set(key, { ...world, inFlight });
  }
  add({ server: first, peer: other, inFlight: [], requests: ["propose", "tick"] }, []);
  const outcomes = new Map<string, Set<string>>();
  for (const world of worlds.values()) {
    const { server, peer, inFlight, requests } = world;
    for (const [next, sent] of server.listDiskMoves()) add({ ...world, server: next }, sent);
    for (const [{ node, sent }, rest] of listSteps(peer, world)) add({ ...rest, peer: node }, sent);
    for (const [result, rest] of server.isBlocked ? [] : listSteps(server.node, world)) {
      const [next, sent] = server.finishStep(result);
      add({ ...rest, server: next }, sent);
    }
    const [incoming, outgoing] = [server.node, peer].map(({ id }) =>
      inFlight
        .filter(({ to }) => to === id)
        .map(messageKey)
        .sort()
        .join("\n"),
    );
    for (const disk of server.disks) {
      const committed = Math.max(server.acknowledged, disk.commit);
      const key = JSON.stringify([
        toStored(disk),
        committed,
        nodeStateKey(peer),
        incoming,
        requests,
      ]);
      outcomes.set(key, (outcomes.get(key) ?? new Set<string>()).add(outgoing!));
    }
  }
  return outcomes;
}

type Outcomes = ReturnType<typeof listOutcomes>;

const listUnmatched = (some: Outcomes, others: Outcomes, matches: typeof isSubset = isEqual) =>
  [...some].flatMap(([key, sets]) =>
    [...sets]
      .filter((set) => ![...(others.get(key) ?? [])].some((other) => matches(set, other)))
      .map((set) => `${key} ${set}`),
  );

const isSubset = (set: string, other: string): boolean =>
  set === "" || set.split("\n").every((message) => other.split("\n").includes(message));

const writes = (_: NodeState, { term, vote, log }: NodeState) => [{ vote }, { term }, { log }];

const designs: Record<string, Storage> = {
  "never waits": { sync: () => "background" },
  "waits after it sends": { sync: () => "afterSend", writes },
  "waits before it sends": { sync: () => "beforeSend", writes },
  "sends first as a leader": {
    sync: (_, { role }) => (role === "leader" ? "afterSend" : "beforeSend"),
  },
  "holds its answers": {
    sync: () => "background",
    writes,
    holds: ({ type }) => type.endsWith("Resp"),
  },
  "holds only the messages of a step that appends": {
    sync: (before, after) => (after.term === before.term ? "background" : "beforeSend"),
    holds: (_, before, after) => !isEqual(after.log, before.log),
  },
};

test.for(Object.keys(designs))(
  "a stall and a queue differ only by lost messages if a server %s",
  (name) => {
    const storage = designs[name]!;
    let needsLoss = false;
    for (const [node, peer] of [
      [leader, follower],
      [follower, leader],
    ] as const) {
      const stalled = listOutcomes(createStallingServer(storage, node), peer);
      const queued = listOutcomes(createQueueingServer(storage, node), peer);
      expect(listUnmatched(stalled, queued)).toEqual([]);
      expect(listUnmatched(queued, stalled, isSubset)).toEqual([]);
      needsLoss ||= listUnmatched(queued, stalled).length > 0;
    }
    // With a queue, the power can fail between a write and the messages that have waited for it.
    expect(needsLoss).toBe(name !== "never waits" && name !== "waits after it sends");
  },
);

test("the comparison notices a disk that tears no write, or sends what should wait", () => {
  const queued = listOutcomes(
    createQueueingServer({ sync: () => "beforeSend", writes }, follower),
    leader,
  );
  const stall = (storage: Storage) => listOutcomes(createStallingServer(storage, follower), leader);
  expect(listUnmatched(queued, stall({ sync: () => "beforeSend" }), isSubset)).not.toEqual([]);
  expect(listUnmatched(stall({ sync: () => "afterSend", writes }), queued)).not.toEqual([]);
});
