/**
 * A cluster whose members are nodes of the real library, and which takes the actions of the model.
 *
 * Only the initial state is written into the nodes. After that, each keeps its own state, and receives only
 * messages that the library has sent. So when the model delivers the second MsgApp that member 1 sent to
 * member 2 in some step, member 2 gets the second one that the library sent to it in that step.
 */

import { groupBy } from "es-toolkit";

import { messageKey } from "#model/cluster/keys/state-keys.ts";
import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { compactLog } from "#model/raft/membership.ts";
import { isVoteRequestType, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { EtcdDriver, EtcdDriverInput, EtcdDriverResult } from "./connection.ts";
import type { MemberStep, Outcome, RaftStep } from "./executions.ts";

interface LibraryMember {
  node: NodeState;
  up: boolean;
  /** Whether the model has yet to say how long the present election timeout is. */
  isTimeoutOpen: boolean;
}

export class LibraryCluster {
  readonly #members: LibraryMember[];
  /** For each message of the model, the library's counterpart in its own encoding. */
  readonly #wires = new Map<string, string | undefined>();
  /** The library's last message of each type on each link. */
  readonly #latestWires = new Map<string, string>();

  /** @param hasFreeTimers - Whether the model skips the ticks between timeouts (see free-timers.ts). */
  constructor(
    private readonly driver: EtcdDriver,
    members: readonly Pick<Outcome, "node" | "up">[],
    private readonly memberRules: readonly RaftRules[],
    private readonly hasFreeTimers: boolean,
  ) {
    this.#members = members.map(({ node, up }, i) => {
      const restored = driver({ node, rules: memberRules[i]!, input: { kind: "none" } });
      return { node: restored.node, up, isTimeoutOpen: node.timeoutOpen };
    });
  }

  stateOf(id: NodeId): Pick<Outcome, "node" | "up"> {
    const { node, up } = this.#members[id - 1]!;
    return { node, up };
  }

  /** Takes a step. Returns null if it does not concern the library, or if the library cannot take it. */
  take({ kind, member: id, index, raft }: MemberStep): Outcome | null {
    const member = this.#members[id - 1]!;
    if (kind === "restart") member.up = true;
    if (!member.up) return null;
    if (raft !== undefined) return this.#takeRaftStep(id, raft);
    // An execution with a stalled disk is declined before it gets here.
    if (kind === "compact" && index !== undefined)
      return this.#run(id, { kind, end: compactLog(this.stateOf(id).node.log, index).base });
    if (kind === "compact" || kind === "pauseApply") return this.#run(id, { kind });
    if (kind !== "crash") return null;
    member.up = false;
    return { ...this.stateOf(id), sent: [], panic: null };
  }

  #takeRaftStep(id: NodeId, step: RaftStep): Outcome | null {
    const member = this.#members[id - 1]!;
    const input = this.#translate(step.input);
    if (input === null) return null;

    const result = this.hasFreeTimers
      ? this.#runWithFreeTimers(id, step, input)
      : this.#run(id, member.isTimeoutOpen ? { ...input, timeout: chooseTimeout(step) } : input);
    member.isTimeoutOpen = step.after.node.timeoutOpen;
    // The server stops a member that has applied its own removal.
    if (!step.after.up && step.after.panic === null) member.up = false;
    this.#pairMessages(step.after.sent, result);
    return { ...result, up: member.up };
  }

  /** Once the library has departed from the model, it may lack a message. Its latest of that type stands in. */
  #translate(input: RaftStep["input"]): EtcdDriverInput | null {
    if (input.kind !== "deliver" || input.message.type === "MsgSnapStatus") return input;
    const { message, draws } = input;
    const wire = this.#wires.get(messageKey(message)) ?? this.#latestWires.get(nameLink(message));
    return wire === undefined ? null : { kind: "deliver", wire, draws };
  }

  #pairMessages(modeled: readonly Message[], { sent, wires = [] }: LibraryOutcome): void {
    const own = sent.map((message, i) => ({ link: nameLink(message), wire: wires[i]! }));
    const byLink = groupBy(own, ({ link }) => link);
    for (const message of modeled)
      this.#wires.set(messageKey(message), byLink[nameLink(message)]?.shift()?.wire);
    for (const { link, wire } of own) this.#latestWires.set(link, wire);
  }

  /** Adds the ticks that the model has skipped. The heartbeats that they cause are lost. */
  #runWithFreeTimers(id: NodeId, step: RaftStep, input: EtcdDriverInput): LibraryOutcome {
    const member = this.#members[id - 1]!;
    const rules = this.memberRules[id - 1]!;
    const longest = computeMaxElectionTimeout(rules);
    const tick = { kind: "tick", fires: false, draws: [], timeout: longest } as const;
    const fires = step.input.kind === "tick" && step.input.fires;

    // A leader that hears nobody steps down at its first or second check of the quorum.
    if (member.node.role === "leader" && fires) {
      let result = this.#run(id, tick);
      for (let left = longest; left > 0 && result.up && result.node.role === "leader"; left -= 1)
        result = this.#run(id, tick);
      return result;
    }

    // In the model, the lease of every other member has always expired.
    const isAsked = step.input.kind === "deliver" && isVoteRequestType(step.input.message.type);
    if (member.node.role !== "leader" && (fires || isAsked)) {
      const ticks = rules.electionTick - Number(fires) - member.node.electionElapsed;
      for (let left = ticks; left > 0; left -= 1) this.#run(id, tick);
    }
    return this.#run(id, { ...input, timeout: fires ? rules.electionTick : longest });
  }

  #run(id: NodeId, input: EtcdDriverInput): LibraryOutcome {
    const member = this.#members[id - 1]!;
    const result = this.driver({ member: id, input });
    if (result.panic === null) member.node = result.node;
    else member.up = false;
    return { ...result, ...this.stateOf(id) };
  }
}

type LibraryOutcome = Outcome & Pick<EtcdDriverResult, "wires">;

const nameLink = ({ type, from, to }: Message): string => `${type} ${from} ${to}`;

/**
 * The model draws a timeout as late as it can: each tick either ends it, or shows that it is longer. The
 * library has already drawn one, which is therefore replaced by the shortest that fits so far.
 */
const chooseTimeout = ({ before, input, after }: RaftStep): number =>
  input.kind === "tick" && !input.fires && before.role !== "leader"
    ? after.node.timeout
    : before.timeout;
