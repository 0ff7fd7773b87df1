/**
 * A timed run that has the same luck for a change and for its base (the method of common random numbers).
 *
 * Suppose that a change deposes a leader in 1 run of 100. Among independent runs, that would drown in the luck
 * of the timeouts. So a random number is a hash of the run, the member and the time, and does not depend on how
 * many numbers came before it. Variants that act alike then differ by exactly 0, and a rare difference shows in
 * few runs.
 */

import { TimedRun } from "#checker/model-check/methods/timed-run.ts";
import { drawTimeouts } from "#checker/model-check/methods/timeout-draws.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import type { ConcreteCluster, MemberStep } from "#model/cluster/concrete.ts";
import { canReach, type Member } from "#model/cluster/member.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { RaftStepResult, StepFunctionCall } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";

/** What all runs of one variant in one cluster have in common. */
export interface ComparedVariant {
  readonly cluster: ConcreteCluster;
  /** Whether the change has no reads, so that no client asks it or its base for one. */
  readonly omitsReads?: boolean | undefined;
  /** The mean latency of a link, in ticks. */
  readonly latency: number;
}

/** Ends a run in which a member panics. */
export class PanicError extends Error {
  constructor(
    message: string,
    readonly run: PairedRun,
  ) {
    super(message);
  }
}

/** Further messages between two ticks are lost, because a module may answer each with several. */
const maxMessagesBetweenTicks = 300;

export class PairedRun extends TimedRun<MemberStep> {
  elections: readonly { readonly at: number; readonly winner: NodeId }[] = [];
  sentSnapshots = 0;
  /** If this is set, it gets each step. */
  recorded: MemberStep[] | null = null;
  onStep: ((result: RaftStepResult) => void) | null = null;
  #sentSinceTick = 0;

  constructor(
    readonly protocol: ComparedVariant,
    readonly seed: number,
    members: readonly Member[],
  ) {
    super(protocol.cluster.rules, members);
  }

  copy(seed = this.seed): PairedRun {
    const copy = this.#continueAt(this.now, seed);
    copy.elections = this.elections;
    copy.sentSnapshots = this.sentSnapshots;
    return copy;
  }

  /**
   * Returns a copy whose clock has moved by whole ticks, so that runs which have taken different times get the same
   * luck again. It counts elections and snapshots anew.
   */
  copyAt(now: number): PairedRun {
    return this.#continueAt(now, this.seed);
  }

  #continueAt(now: number, seed: number): PairedRun {
    const copy = new PairedRun(this.protocol, seed, this.members);
    copy.continueFrom(this, now - this.now);
    copy.recorded = this.recorded?.slice() ?? null;
    return copy;
  }

  /** Returns a number in [0, 1) that depends only on the run and the keys. */
  random(purpose: number, key = 0): number {
    return combineHash(combineHash(this.seed, purpose), key) / 2 ** 32;
  }

  node(member: NodeId): NodeState {
    return this.members[member - 1]!.node;
  }

  /** The running members that believe that they lead, and that a client can reach. */
  listLeaders(): NodeState[] {
    return this.members
      .filter(({ up, isolated, node }) => up && !isolated && node.role === "leader")
      .map(({ node }) => node);
  }

  areLinked(a: NodeId, b: NodeId): boolean {
    const { members } = this;
    return members[a - 1]!.up && members[b - 1]!.up && canReach(members, a, b);
  }

  /** @throws PanicError if the member panics. */
  protected override apply(action: MemberAction): MemberStep | null {
    const { member, kind } = action;
    const draw = combineHash(combineHash(this.seed, member), this.now * 1024);
    const step = this.protocol.cluster.apply(
      this.members[member - 1]!,
      action,
      drawTimeouts(draw, this.rules),
    );
    if (step === null) return null;
    this.recorded?.push(step);
    if (kind === "tick") this.#sentSinceTick = 0;
    if (step.call !== undefined) this.#observe(step.call);
    return step;
  }

  #observe({ node: before, result }: StepFunctionCall): void {
    const { node, sent, panic } = result;
    if (panic !== null) throw new PanicError(panic, this);
    for (const { type } of sent) if (type === "MsgSnap") this.sentSnapshots += 1;
    if (node.role === "leader" && (before.role !== "leader" || before.term < node.term))
      this.elections = [...this.elections, { at: this.now, winner: node.id }];
    this.onStep?.(result);
  }

  /** Each link keeps its latency throughout a run. */
  protected override drawLatency(from: NodeId, to: NodeId): number | null {
    this.#sentSinceTick += 1;
    if (this.#sentSinceTick > maxMessagesBetweenTicks) return null;
    return this.protocol.latency * (0.5 + this.random(from, to));
  }

  protected override drawTickOffset(member: NodeId): number {
    return this.random(member);
  }
}

/** Adds a number to a 32-bit hash, with the finalizer of MurmurHash3. */
export function combineHash(hash: number, number: number): number {
  let bits = Math.imul(hash, 0x9e3779b1) ^ number;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}
