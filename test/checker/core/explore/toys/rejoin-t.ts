/**
 * REJOIN-T is a benchmark model of the elections of etcd 3.1.4, with three nodes, discrete clocks,
 * bounded FIFO channels and message loss. TLC, Rumur and Spin report the same state counts for it,
 * which makes it a reference for the explorer. Each process is a node with its inbound channels.
 * The shared state holds the clocks and the number of messages in flight.
 */

import type {
  Transition,
  StateObserver,
  TransitionSystem,
} from "#model/system/transition-system.ts";

export interface ElectionBenchmarkBounds {
  readonly electionTick: number;
  readonly maxTerm: number;
  /** The maximum number of messages in one channel. */
  readonly capacity: number;
  readonly maxInFlight: number;
}

/**
 * The Raft state of one node. `granted` and `rejected` are bit sets of voters. A leader reuses
 * `granted` to track its recently active peers.
 */
interface Node {
  readonly term: number;
  /**
   * The 1-based index of the node that this node voted for, or 0 for none. `lead` uses the
   * same encoding.
   */
  readonly vote: number;
  readonly role: "follower" | "candidate" | "leader";
  readonly lead: number;
  readonly elapsed: number;
  readonly timeout: number;
  readonly granted: number;
  readonly rejected: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
}

type MessageType = "vote" | "voteResponse" | "heartbeat" | "heartbeatResponse";

interface Message {
  readonly type: MessageType;
  readonly from: number;
  readonly term: number;
  /**
   * In a vote request, `a` and `b` are the last term and index. In a vote response, `a` is 1 for a
   * rejection.
   */
  readonly a: number;
  readonly b: number;
}

interface AddressedMessage {
  readonly to: number;
  readonly message: Message;
}

interface LocalState {
  readonly node: Node;
  /** The inbound channels, indexed by sender. A node's channel from itself stays empty. */
  readonly inbox: readonly (readonly Message[])[];
}

interface Shared {
  /** The bit set of nodes that have ticked. It is cleared once all three have ticked. */
  readonly ticked: number;
  readonly inFlight: number;
}

type SharedEffect =
  | { readonly kind: "tick"; readonly node: number }
  | { readonly kind: "take" }
  | { readonly kind: "send" }
  /** A message is dropped because too many are in flight. */
  | { readonly kind: "overflow" };

/** The fields that a check of election safety needs. */
interface Observation {
  readonly role: Node["role"];
  readonly term: number;
}

export type ElectionBenchmarkSystem = TransitionSystem<LocalState, Shared> &
  StateObserver<LocalState, Shared, Observation, null>;

interface Outcome {
  readonly node: Node;
  readonly messages: readonly AddressedMessage[];
}

const nodes = [0, 1, 2];
const bit = (node: number): number => 1 << node;
const sizeOf = (set: number): number => nodes.filter((node) => (set & bit(node)) !== 0).length;

/** Creates the REJOIN-T transition system with the given bounds. */
export function createElectionBenchmarkSystem(
  bounds: ElectionBenchmarkBounds,
): ElectionBenchmarkSystem {
  return {
    initial: [
      { localStates: createInitialLocalStates(bounds), shared: { ticked: 0, inFlight: 0 } },
    ],
    localStateKey,
    sharedKey: ({ ticked, inFlight }) => `${ticked} ${inFlight}`,
    transitions: (processIndex, localState) => ({
      transitions: listTransitions(processIndex, localState, bounds),
      ample: null,
      refused: [],
    }),
    guard: (shared, sharedEffect: SharedEffect) => guard(shared, sharedEffect, bounds),
    receive: (_processIndex, localState, message: Message) => {
      const channel = localState.inbox[message.from] ?? [];
      if (channel.length >= bounds.capacity)
        return { outcomes: [{ localState, sharedEffect: null }], refusedBy: null };
      const inbox = localState.inbox.with(message.from, [...channel, message]);
      // The guard allows exactly one of these outcomes.
      const outcomes = [
        { localState: { ...localState, inbox }, sharedEffect: { kind: "send" } },
        { localState, sharedEffect: { kind: "overflow" } },
      ];
      return { outcomes, refusedBy: null };
    },
    canonical: null,
    observe: (_processIndex, { node }) => ({ role: node.role, term: node.term }),
    observeShared: () => null,
  };
}

const roles: readonly Node["role"][] = ["follower", "candidate", "leader"];
const types: readonly MessageType[] = ["vote", "voteResponse", "heartbeat", "heartbeatResponse"];

/** Serializes a local state, with one character per number. */
function localStateKey({ node, inbox }: LocalState): string {
  const { role, term, vote, lead, elapsed, timeout, granted, rejected, lastTerm, lastIndex } = node;
  const votes = [granted, rejected];
  const fields = [
    roles.indexOf(role),
    term,
    vote,
    lead,
    elapsed,
    timeout,
    ...votes,
    lastTerm,
    lastIndex,
  ];
  for (const channel of inbox) {
    fields.push(channel.length);
    for (const { type, term: sent, a, b } of channel) fields.push(types.indexOf(type), sent, a, b);
  }
  return String.fromCharCode(...fields);
}

function createInitialLocalStates({
  electionTick,
}: ElectionBenchmarkBounds): readonly LocalState[] {
  const defaults = { elapsed: 0, granted: 0, rejected: 0, lastTerm: 1 };
  const follower = { ...defaults, role: "follower", timeout: electionTick } as const;
  return [
    { ...follower, term: 1, vote: 3, lead: 3, lastIndex: 2 },
    { ...follower, term: 2, vote: 2, lead: 0, lastIndex: 1 },
    { ...defaults, role: "leader" as const, timeout: 0, term: 1, vote: 3, lead: 3, lastIndex: 2 },
  ].map((node) => ({ node, inbox: [[], [], []] }));
}

function guard(
  { ticked, inFlight }: Shared,
  sharedEffect: SharedEffect,
  { maxInFlight }: ElectionBenchmarkBounds,
): ReturnType<ElectionBenchmarkSystem["guard"]> {
  switch (sharedEffect.kind) {
    case "tick": {
      if ((ticked & bit(sharedEffect.node)) !== 0) return { shared: null, refusedBy: "clocks" };
      const after = sizeOf(ticked) === 2 ? 0 : ticked | bit(sharedEffect.node);
      return { shared: { ticked: after, inFlight }, edgeLabels: 0, refusedBy: null };
    }
    case "take":
      return { shared: { ticked, inFlight: inFlight - 1 }, edgeLabels: 0, refusedBy: null };
    case "send":
      if (inFlight >= maxInFlight) return { shared: null, refusedBy: "inFlight" };
      return { shared: { ticked, inFlight: inFlight + 1 }, edgeLabels: 0, refusedBy: null };
    case "overflow":
      if (inFlight < maxInFlight) return { shared: null, refusedBy: "noOverflow" };
      return { shared: { ticked, inFlight }, edgeLabels: 0, refusedBy: null };
  }
}

function listTransitions(
  self: number,
  localState: LocalState,
  bounds: ElectionBenchmarkBounds,
): Transition<LocalState>[] {
  const transition =
    (kind: "tick" | "deliver" | "drop", sharedEffect: SharedEffect, inbox: LocalState["inbox"]) =>
    (outcome: Outcome) => ({
      kind,
      localState: { node: outcome.node, inbox },
      sharedEffect,
      messages: outcome.messages,
      edgeLabels: 0,
    });
  const ticks = tick(self, localState.node, bounds).map(
    transition("tick", { kind: "tick", node: self }, localState.inbox),
  );
  const receives = localState.inbox.flatMap((channel, from) => {
    const [head, ...rest] = channel;
    if (head === undefined) return [];
    const inbox = localState.inbox.with(from, rest);
    const delivered = deliver(self, localState.node, head, bounds).map(
      transition("deliver", { kind: "take" }, inbox),
    );
    return [
      ...delivered,
      transition("drop", { kind: "take" }, inbox)({ node: localState.node, messages: [] }),
    ];
  });
  return [...ticks, ...receives];
}

const listTimeouts = ({ electionTick }: ElectionBenchmarkBounds): readonly number[] =>
  Array.from({ length: electionTick }, (_, i) => electionTick + i);

const reset = (node: Node, term: number, timeout: number): Node => ({
  ...node,
  term,
  vote: node.term === term ? node.vote : 0,
  lead: 0,
  elapsed: 0,
  timeout,
  granted: 0,
  rejected: 0,
});

const becomeFollower = (
  node: Node,
  term: number,
  lead: number,
  bounds: ElectionBenchmarkBounds,
): readonly Node[] =>
  listTimeouts(bounds).map((timeout) => ({
    ...reset(node, term, timeout),
    lead,
    role: "follower",
  }));

const broadcast = (self: number, message: Omit<Message, "from">): readonly AddressedMessage[] =>
  nodes.filter((to) => to !== self).map((to) => ({ to, message: { ...message, from: self } }));

function tick(self: number, node: Node, bounds: ElectionBenchmarkBounds): readonly Outcome[] {
  const elapsed = node.elapsed + 1;
  const heartbeats = broadcast(self, { type: "heartbeat", term: node.term, a: 0, b: 0 });
  if (node.role === "leader") {
    if (elapsed < bounds.electionTick)
      return [{ node: { ...node, elapsed }, messages: heartbeats }];
    if (node.granted !== 0)
      return [{ node: { ...node, elapsed: 0, granted: 0 }, messages: heartbeats }];
    return becomeFollower(node, node.term, 0, bounds).map((next) => ({ node: next, messages: [] }));
  }
  if (elapsed < node.timeout) return [{ node: { ...node, elapsed }, messages: [] }];
  if (node.term >= bounds.maxTerm) return [];
  const term = node.term + 1;
  const messages = broadcast(self, { type: "vote", term, a: node.lastTerm, b: node.lastIndex });
  return listTimeouts(bounds).map((timeout) => ({
    node: { ...reset(node, term, timeout), role: "candidate", vote: self + 1, granted: bit(self) },
    messages,
  }));
}

function deliver(
  self: number,
  node: Node,
  message: Message,
  bounds: ElectionBenchmarkBounds,
): readonly Outcome[] {
  const isVote = message.type === "vote";
  if (message.term > node.term) {
    const hasLease = isVote && node.lead !== 0 && node.elapsed < bounds.electionTick;
    if (hasLease) return [{ node, messages: [] }];
    return becomeFollower(node, message.term, isVote ? 0 : message.from + 1, bounds).flatMap(
      (next) => handleSameTerm(self, next, message, bounds),
    );
  }
  if (message.term === node.term) return handleSameTerm(self, node, message, bounds);
  const response = { type: "heartbeatResponse", from: self, term: node.term, a: 0, b: 0 } as const;
  return [
    {
      node,
      messages: message.type === "heartbeat" ? [{ to: message.from, message: response }] : [],
    },
  ];
}

function handleSameTerm(
  self: number,
  node: Node,
  message: Message,
  bounds: ElectionBenchmarkBounds,
): readonly Outcome[] {
  const { from } = message;
  const respond = (type: MessageType, a: number): AddressedMessage => ({
    to: from,
    message: { type, from: self, term: node.term, a, b: 0 },
  });
  if (message.type === "vote") {
    const canVote = node.vote === 0 || node.vote === from + 1;
    const isUpToDate =
      message.a > node.lastTerm || (message.a === node.lastTerm && message.b >= node.lastIndex);
    if (!canVote || !isUpToDate) return [{ node, messages: [respond("voteResponse", 1)] }];
    return [
      { node: { ...node, elapsed: 0, vote: from + 1 }, messages: [respond("voteResponse", 0)] },
    ];
  }
  const accepted = [respond("heartbeatResponse", 0)];
  if (node.role === "leader") {
    const isActive = message.type === "heartbeatResponse";
    return [
      { node: isActive ? { ...node, granted: node.granted | bit(from) } : node, messages: [] },
    ];
  }
  if (node.role === "follower") {
    if (message.type !== "heartbeat") return [{ node, messages: [] }];
    return [{ node: { ...node, elapsed: 0, lead: from + 1 }, messages: accepted }];
  }
  if (message.type === "heartbeat") {
    return becomeFollower(node, node.term, from + 1, bounds).map((next) => ({
      node: next,
      messages: accepted,
    }));
  }
  if (message.type === "heartbeatResponse") return [{ node, messages: [] }];
  return handleVoteResponse(self, node, message, bounds);
}

function handleVoteResponse(
  self: number,
  node: Node,
  { from, a }: Message,
  bounds: ElectionBenchmarkBounds,
): readonly Outcome[] {
  const isNew = ((node.granted | node.rejected) & bit(from)) === 0;
  const granted = isNew && a === 0 ? node.granted | bit(from) : node.granted;
  const rejected = isNew && a === 1 ? node.rejected | bit(from) : node.rejected;
  if (sizeOf(granted) === 2) {
    const leader: Node = {
      ...reset(node, node.term, 0),
      role: "leader",
      lead: self + 1,
      lastTerm: node.term,
      lastIndex: node.lastIndex + 1,
    };
    return [
      {
        node: leader,
        messages: broadcast(self, { type: "heartbeat", term: node.term, a: 0, b: 0 }),
      },
    ];
  }
  if (sizeOf(rejected) === 2) {
    return becomeFollower(node, node.term, 0, bounds).map((next) => ({ node: next, messages: [] }));
  }
  return [{ node: { ...node, granted, rejected }, messages: [] }];
}
