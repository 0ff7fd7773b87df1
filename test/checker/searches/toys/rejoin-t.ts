/**
 * REJOIN-T: the election part of etcd 3.1.4 with discrete clocks, three nodes, bounded FIFO channels
 * and message loss. Three other checkers agree on its exact counts, so ours must give the same.
 * A slot is a node with its two inbound channels; the shared part is the clocks and what is in flight.
 */

import type {
  AddressedMessage,
  ProcessTransition,
  TransitionSystem,
} from "../../../../checker/explore/system.ts";

export interface RejoinTBounds {
  readonly electionTick: number;
  readonly termMax: number;
  /** Messages per channel, and in all. */
  readonly capacity: number;
  readonly inFlightMax: number;
}

/** Answers granted and refused are sets of nodes, a bit each. A leader's `granted`: who is active. */
interface Node {
  readonly term: number;
  /** Node plus one; 0: none. `lead` likewise. */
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
  /** vote: last term and index; voteResponse: `a` is 1 for a rejection. */
  readonly a: number;
  readonly b: number;
}

interface LocalState {
  readonly node: Node;
  /** By sender; a node's channel from itself stays empty. */
  readonly inbox: readonly (readonly Message[])[];
}

interface Shared {
  /** The nodes that have ticked in this round, a bit each. */
  readonly ticked: number;
  readonly inFlight: number;
}

type SharedEffect =
  | { readonly kind: "tick"; readonly node: number }
  | { readonly kind: "take" }
  | { readonly kind: "send" };

interface Action {
  readonly kind: "tick" | "deliver" | "drop";
  readonly node: number;
}

/** What properties see: enough for `one leader per term`. */
interface Observation {
  readonly role: Node["role"];
  readonly term: number;
}

export type RejoinTSystem = TransitionSystem<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  null
>;

interface Outcome {
  readonly node: Node;
  readonly messages: readonly AddressedMessage<Message>[];
}

const nodes = [0, 1, 2];
const bit = (node: number): number => 1 << node;
const sizeOf = (set: number): number => nodes.filter((node) => (set & bit(node)) !== 0).length;

export function createRejoinTSystem(bounds: RejoinTBounds): RejoinTSystem {
  return {
    name: "rejoin-t",
    processCount: 3,
    initial: [{ localStates: initialParts(bounds), shared: { ticked: 0, inFlight: 0 } }],
    localStateKey: ({ node, inbox }) => `${nodeKey(node)}|${inbox.map(channelKey).join("|")}`,
    compactLocalStateKey,
    sharedKey: ({ ticked, inFlight }) => `${ticked} ${inFlight}`,
    messageKey: (message) => `${message.from} ${messageKey(message)}`,
    sharedEffectKey: (sharedEffect) =>
      sharedEffect.kind === "tick" ? `tick ${sharedEffect.node}` : sharedEffect.kind,
    transitions: (processIndex, localState) => ({
      transitions: listTransitions(processIndex, localState, bounds),
      ample: null,
      refused: [],
    }),
    guard: (shared, sharedEffect) => guard(shared, sharedEffect),
    view: ({ inFlight }) => (inFlight >= bounds.inFlightMax ? 1 : 0),
    receive: (_processIndex, localState, message, isFull) => {
      const channel = localState.inbox[message.from] ?? [];
      const isDropped = isFull === 1 || channel.length >= bounds.capacity;
      if (isDropped) return { outcomes: [{ localState, sharedEffect: null }], refusedBy: null };
      const inbox = localState.inbox.with(message.from, [...channel, message]);
      return {
        outcomes: [{ localState: { ...localState, inbox }, sharedEffect: { kind: "send" } }],
        refusedBy: null,
      };
    },
    canonical: null,
    observe: (_processIndex, { node }) => ({ role: node.role, term: node.term }),
    observeShared: () => null,
    actionKinds: ["tick", "deliver", "drop"],
    bounds: ["clocks"],
  };
}

function nodeKey(node: Node): string {
  const { role, term, vote, lead, elapsed, timeout, granted, rejected, lastTerm, lastIndex } = node;
  return `${role} ${term} ${vote} ${lead} ${elapsed} ${timeout} ${granted} ${rejected} ${lastTerm} ${lastIndex}`;
}

const messageKey = ({ type, term, a, b }: Message): string => `${type} ${term} ${a} ${b}`;

/** Of the messages from one node, whose number is therefore not in it. */
const channelKey = (channel: readonly Message[]): string => channel.map(messageKey).join();

const roles: readonly Node["role"][] = ["follower", "candidate", "leader"];
const types: readonly MessageType[] = ["vote", "voteResponse", "heartbeat", "heartbeatResponse"];

/** The key's fields as numbers, a character each. */
function compactLocalStateKey({ node, inbox }: LocalState): string {
  const { role, term, vote, lead, elapsed, timeout, granted, rejected, lastTerm, lastIndex } = node;
  const answers = [granted, rejected];
  const fields = [
    roles.indexOf(role),
    term,
    vote,
    lead,
    elapsed,
    timeout,
    ...answers,
    lastTerm,
    lastIndex,
  ];
  for (const channel of inbox) {
    fields.push(channel.length);
    for (const { type, term: sent, a, b } of channel) fields.push(types.indexOf(type), sent, a, b);
  }
  return String.fromCharCode(...fields);
}

function initialParts({ electionTick }: RejoinTBounds): readonly LocalState[] {
  const quiet = { elapsed: 0, granted: 0, rejected: 0, lastTerm: 1 };
  const follower = { ...quiet, role: "follower", timeout: electionTick } as const;
  return [
    { ...follower, term: 1, vote: 3, lead: 3, lastIndex: 2 },
    { ...follower, term: 2, vote: 2, lead: 0, lastIndex: 1 },
    { ...quiet, role: "leader" as const, timeout: 0, term: 1, vote: 3, lead: 3, lastIndex: 2 },
  ].map((node) => ({ node, inbox: [[], [], []] }));
}

function guard(
  { ticked, inFlight }: Shared,
  sharedEffect: SharedEffect,
): ReturnType<RejoinTSystem["guard"]> {
  switch (sharedEffect.kind) {
    case "tick": {
      if ((ticked & bit(sharedEffect.node)) !== 0) return { shared: null, refusedBy: "clocks" };
      const after = sizeOf(ticked) === 2 ? 0 : ticked | bit(sharedEffect.node);
      return { shared: { ticked: after, inFlight }, edgeLabels: 0, refusedBy: null };
    }
    case "take":
      return { shared: { ticked, inFlight: inFlight - 1 }, edgeLabels: 0, refusedBy: null };
    case "send":
      return { shared: { ticked, inFlight: inFlight + 1 }, edgeLabels: 0, refusedBy: null };
  }
}

function listTransitions(
  self: number,
  localState: LocalState,
  bounds: RejoinTBounds,
): ProcessTransition<LocalState, Action, Message, SharedEffect>[] {
  const transition =
    (kind: Action["kind"], sharedEffect: SharedEffect, inbox: LocalState["inbox"]) =>
    (outcome: Outcome) => ({
      action: { kind, node: self },
      kind,
      localState: { node: outcome.node, inbox },
      sharedEffect,
      messages: outcome.messages,
      edgeLabels: 0,
    });
  const ticks = tick(self, localState.node, bounds).map(
    transition("tick", { kind: "tick", node: self }, localState.inbox),
  );
  const taken = localState.inbox.flatMap((channel, from) => {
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
  return [...ticks, ...taken];
}

const timeouts = ({ electionTick }: RejoinTBounds): readonly number[] =>
  Array.from({ length: electionTick }, (_, at) => electionTick + at);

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

const followers = (
  node: Node,
  term: number,
  lead: number,
  bounds: RejoinTBounds,
): readonly Node[] =>
  timeouts(bounds).map((timeout) => ({ ...reset(node, term, timeout), lead, role: "follower" }));

const toPeers = (
  self: number,
  message: Omit<Message, "from">,
): readonly AddressedMessage<Message>[] =>
  nodes.filter((to) => to !== self).map((to) => ({ to, message: { ...message, from: self } }));

function tick(self: number, node: Node, bounds: RejoinTBounds): readonly Outcome[] {
  const elapsed = node.elapsed + 1;
  const heartbeats = toPeers(self, { type: "heartbeat", term: node.term, a: 0, b: 0 });
  if (node.role === "leader") {
    if (elapsed < bounds.electionTick)
      return [{ node: { ...node, elapsed }, messages: heartbeats }];
    if (node.granted !== 0)
      return [{ node: { ...node, elapsed: 0, granted: 0 }, messages: heartbeats }];
    return followers(node, node.term, 0, bounds).map((next) => ({ node: next, messages: [] }));
  }
  if (elapsed < node.timeout) return [{ node: { ...node, elapsed }, messages: [] }];
  if (node.term >= bounds.termMax) return [];
  const term = node.term + 1;
  const messages = toPeers(self, { type: "vote", term, a: node.lastTerm, b: node.lastIndex });
  return timeouts(bounds).map((timeout) => ({
    node: { ...reset(node, term, timeout), role: "candidate", vote: self + 1, granted: bit(self) },
    messages,
  }));
}

function deliver(
  self: number,
  node: Node,
  message: Message,
  bounds: RejoinTBounds,
): readonly Outcome[] {
  const isVote = message.type === "vote";
  if (message.term > node.term) {
    const isLeased = isVote && node.lead !== 0 && node.elapsed < bounds.electionTick;
    if (isLeased) return [{ node, messages: [] }];
    return followers(node, message.term, isVote ? 0 : message.from + 1, bounds).flatMap((next) =>
      sameTerm(self, next, message, bounds),
    );
  }
  if (message.term === node.term) return sameTerm(self, node, message, bounds);
  const answer = { type: "heartbeatResponse", from: self, term: node.term, a: 0, b: 0 } as const;
  return [
    { node, messages: message.type === "heartbeat" ? [{ to: message.from, message: answer }] : [] },
  ];
}

function sameTerm(
  self: number,
  node: Node,
  message: Message,
  bounds: RejoinTBounds,
): readonly Outcome[] {
  const { from } = message;
  const answer = (type: MessageType, a: number): AddressedMessage<Message> => ({
    to: from,
    message: { type, from: self, term: node.term, a, b: 0 },
  });
  if (message.type === "vote") {
    const isFree = node.vote === 0 || node.vote === from + 1;
    const isUpToDate =
      message.a > node.lastTerm || (message.a === node.lastTerm && message.b >= node.lastIndex);
    if (!isFree || !isUpToDate) return [{ node, messages: [answer("voteResponse", 1)] }];
    return [
      { node: { ...node, elapsed: 0, vote: from + 1 }, messages: [answer("voteResponse", 0)] },
    ];
  }
  const accepted = [answer("heartbeatResponse", 0)];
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
    return followers(node, node.term, from + 1, bounds).map((next) => ({
      node: next,
      messages: accepted,
    }));
  }
  if (message.type === "heartbeatResponse") return [{ node, messages: [] }];
  return tally(self, node, message, bounds);
}

function tally(
  self: number,
  node: Node,
  { from, a }: Message,
  bounds: RejoinTBounds,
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
      { node: leader, messages: toPeers(self, { type: "heartbeat", term: node.term, a: 0, b: 0 }) },
    ];
  }
  if (sizeOf(rejected) === 2) {
    return followers(node, node.term, 0, bounds).map((next) => ({ node: next, messages: [] }));
  }
  return [{ node: { ...node, granted, rejected }, messages: [] }];
}
