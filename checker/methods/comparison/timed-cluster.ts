/**
 * Runs a cluster in real time, which is counted in ticks. Each member ticks at its own offset, and each link
 * has its own latency. Faults act as they do in the exact model, so that it can repeat a run (record-run.ts).
 *
 * A change and its base get the same luck (the method of common random numbers). Suppose that a change
 * deposes a leader in 1 run of 100. Among independent runs, that would drown in the luck of the timeouts. So
 * a random number is a hash of the run, the member and the time, and does not depend on how many numbers came
 * before it. Variants that act alike then differ by exactly 0, and a rare difference shows in few runs.
 */

import type { ConcreteTimeoutStepFunction } from "#checker/core/variant-steps/step-call.ts";
import type { StepToFollow } from "#checker/methods/sampling/model-steps.ts";
import { drawTimeouts } from "#checker/methods/sampling/schedule.ts";
import type { ClusterActionKind } from "#model/cluster/actions.ts";
import { appliesOwnRemoval } from "#model/cluster/member-transition.ts";
import type { NodeId } from "#model/raft/ids.ts";
import {
  withTimeoutDraws,
  type InputWithoutTimeoutDraws,
  type OwnInput,
  type RaftStepResult,
} from "#model/raft/inputs.ts";
import { compactNode } from "#model/raft/membership.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { countDeferredRestartTicks, countImmediateRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { createSnapshotStatusMessage } from "#model/raft/step.ts";

/** What all runs of one variant in one cluster have in common. */
export interface Protocol {
  readonly rules: RaftRules;
  /** Whether the change has no reads, so that no client asks it or its base for one. */
  readonly omitsReads?: boolean | undefined;
  readonly step: ConcreteTimeoutStepFunction;
  /** The mean latency of a link, in ticks. */
  readonly latency: number;
  /** For each member, the inputs by which its module learns that a peer is down. */
  readonly notices: readonly (readonly OwnInput[])[];
}

/** Ends a run in which a member panics. */
export class PanicError extends Error {
  constructor(
    message: string,
    readonly cluster: TimedCluster,
  ) {
    super(message);
  }
}

/** The arrival of a message, or else a member's tick. */
interface Appointment {
  readonly at: number;
  readonly member: NodeId;
  readonly message: Message | null;
}

/** Further messages between two ticks are lost, because a module may answer each with several. */
const maxMessagesBetweenTicks = 300;

const tickInput = { kind: "tick", fires: false } as const;

export class TimedCluster {
  now = 0;
  down: readonly NodeId[] = [];
  isolated: NodeId | null = null;
  /** The two ends of a link that is cut, or nobody. */
  cutLink: readonly NodeId[] = [];
  elections: readonly { readonly at: number; readonly winner: NodeId }[] = [];
  /** Like the elections, they are counted from `setClock` on. */
  sentSnapshots = 0;
  /** If this is set, it gets each step in the terms of the exact model. */
  recorded: (StepToFollow & { readonly cutTo?: NodeId })[] | null = null;
  onStep: ((result: RaftStepResult) => void) | null = null;
  /** In order of time. */
  #agenda: Appointment[] = [];
  #sentSinceTick = 0;

  constructor(
    readonly protocol: Protocol,
    readonly seed: number,
    readonly nodes: NodeState[],
  ) {}

  copy(seed = this.seed): TimedCluster {
    const copy = new TimedCluster(this.protocol, seed, this.nodes.slice());
    copy.now = this.now;
    copy.down = this.down;
    copy.isolated = this.isolated;
    copy.cutLink = this.cutLink;
    copy.elections = this.elections;
    copy.sentSnapshots = this.sentSnapshots;
    copy.recorded = this.recorded?.slice() ?? null;
    copy.#agenda = this.#agenda.slice();
    return copy;
  }

  /** Returns a number in [0, 1) that depends only on the run and the keys. */
  random(purpose: number, key = 0): number {
    return combineHash(combineHash(this.seed, purpose), key) / 2 ** 32;
  }

  /** Moves the clock by whole ticks, so that runs which have taken different times get the same luck again. */
  setClock(now: number): void {
    this.#agenda = this.#agenda.map((each) => ({ ...each, at: each.at - this.now + now }));
    this.now = now;
    this.elections = [];
    this.sentSnapshots = 0;
  }

  /** The running members that believe that they lead, and that a client can reach. */
  listLeaders(): NodeState[] {
    return this.nodes.filter(({ id, role }) => role === "leader" && this.areLinked(id, id));
  }

  areLinked(a: NodeId, b: NodeId): boolean {
    const { down, isolated, cutLink } = this;
    if (down.includes(a) || down.includes(b) || isolated === a || isolated === b) return false;
    return a === b || !cutLink.includes(a) || !cutLink.includes(b);
  }

  /** Lets time pass. Once `isOver` returns true, steps that were due are left out, so the run must end there. */
  wait(ticks: number, isOver?: () => boolean): void {
    const until = this.now + ticks;
    while (this.#agenda.length > 0 && this.#agenda[0]!.at <= until && !isOver?.()) {
      const { at, member, message } = this.#agenda.shift()!;
      this.now = at;
      if (message === null) this.#tick(member);
      else this.step(member, "deliver", { kind: "deliver", message });
    }
    this.now = until;
  }

  /** Gives a member an input. It returns null if the member is down. */
  step(member: NodeId, kind: ClusterActionKind, request: InputWithoutTimeoutDraws) {
    if (this.down.includes(member)) return null;
    const { rules, step, latency } = this.protocol;
    const node = this.nodes[member - 1]!;
    const draw = combineHash(combineHash(this.seed, member), this.now * 1024);
    const input = withTimeoutDraws(request, drawTimeouts(draw, rules));
    const result = step(node, input, rules);
    this.recorded?.push({ kind, member, call: { node, input, rules, result } });
    if (result.panic !== null) throw new PanicError(result.panic, this);

    this.nodes[member - 1] = result.node;
    for (const message of result.sent) {
      this.#sentSinceTick += 1;
      if (message.type === "MsgSnap") this.sentSnapshots += 1;
      if (!this.areLinked(member, message.to) || this.#sentSinceTick > maxMessagesBetweenTicks)
        continue;
      const at = this.now + latency * (0.5 + this.random(member, message.to));
      this.#schedule({ at, member: message.to, message });
    }
    if (result.node.role === "leader" && (node.role !== "leader" || node.term < result.node.term))
      this.elections = [...this.elections, { at: this.now, winner: member }];
    if (appliesOwnRemoval(node, result.node)) this.#stop(member);
    this.onStep?.(result);
    return result;
  }

  crash(member: NodeId): void {
    this.recorded?.push({ kind: "crash", member });
    this.#stop(member);
  }

  /** Restarts members at one instant. The messages to them are lost, but not those that they send as they start. */
  restart(members: readonly NodeId[]): void {
    const { rules } = this.protocol;
    this.#agenda = this.#agenda.filter(({ member }) => !members.includes(member));
    for (const member of members) {
      if (!this.down.includes(member)) this.recorded?.push({ kind: "crash", member });
      this.down = this.down.filter((id) => id !== member);
      this.step(member, "restart", { kind: "restart", advance: countImmediateRestartTicks(rules) });
    }
    for (const member of members) {
      for (let left = countDeferredRestartTicks(rules); left > 0; left -= 1)
        this.step(member, "tick", tickInput);
      this.#schedule({ at: this.now + this.random(member), member, message: null });
    }
  }

  isolate(member: NodeId): void {
    this.recorded?.push({ kind: "isolate", member });
    this.isolated = member;
    this.#agenda = this.#agenda.filter((each) => each.member !== member || each.message === null);
  }

  cut(from: NodeId, to: NodeId): void {
    this.recorded?.push({ kind: "cut", member: from, cutTo: to });
    this.cutLink = [from, to];
  }

  reconnect(): void {
    if (this.isolated !== null) this.recorded?.push({ kind: "heal", member: this.isolated });
    this.isolated = null;
  }

  compact(member: NodeId): void {
    const node = compactNode(this.nodes[member - 1]!);
    if (node === null) return;
    this.recorded?.push({ kind: "compact", member });
    this.nodes[member - 1] = node;
  }

  #stop(member: NodeId): void {
    this.down = [...this.down, member];
    this.#agenda = this.#agenda.filter((each) => each.member !== member);
  }

  /** Before a tick, a server reports on the snapshots that it has sent, and a module gets its notices. */
  #tick(member: NodeId): void {
    if (this.down.includes(member)) return;
    this.#sentSinceTick = 0;
    this.#schedule({ at: this.now + 1, member, message: null });
    const node = this.nodes[member - 1]!;
    for (const { id, state, pendingSnapshot = 0 } of node.progress) {
      if (state !== "snapshot") continue;
      if (this.#agenda.some((each) => each.member === id && each.message?.type === "MsgSnap"))
        continue;
      const hasFailed = this.nodes[id - 1]!.commit < pendingSnapshot;
      const message = createSnapshotStatusMessage(node, id, hasFailed);
      this.step(member, "reportSnapshot", { kind: "deliver", message });
    }
    for (const notice of this.protocol.notices[member - 1]!) {
      if (!this.areLinked(member, notice.peer!))
        this.step(member, "input", { kind: "input", ...notice });
    }
    this.step(member, "tick", tickInput);
  }

  /** A step of insertion sort: a new appointment usually belongs at the end, or close to it. */
  #schedule(appointment: Appointment): void {
    const agenda = this.#agenda;
    let position = agenda.length;
    for (; position > 0 && agenda[position - 1]!.at > appointment.at; position -= 1)
      agenda[position] = agenda[position - 1]!;
    agenda[position] = appointment;
  }
}

/** Adds a number to a 32-bit hash, with the finalizer of MurmurHash3. */
export function combineHash(hash: number, number: number): number {
  let bits = Math.imul(hash, 0x9e3779b1) ^ number;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
