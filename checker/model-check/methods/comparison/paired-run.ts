/**
 * A simulated run in which two variants get the same random timeouts and latencies. Statisticians call
 * this the method of common random numbers.
 *
 * Suppose that a modified variant loses its leader in 1 run of 100. Among independent runs, the noise
 * of the random timeouts would hide that. So we compute each random number as a hash of the seed, the
 * member and the time, which does not depend on how many numbers were used before. Two variants that
 * behave alike then differ by exactly 0, and a rare difference shows within few runs.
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
  /**
   * True if the modified variant does not support reads. Reads are then not measured for its base
   * either.
   */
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

/**
 * Messages beyond this number are dropped. If a module replied to each message with several, the run
 * would otherwise never reach the next tick.
 */
const maxMessagesBetweenTicks = 300;

export class PairedRun extends TimedRun<MemberStep> {
  elections: readonly { readonly at: number; readonly winner: NodeId }[] = [];
  sentSnapshots = 0;
  /** Set this to an array to collect every step for a trace. */
  recorded: MemberStep[] | null = null;
  onStep: ((result: RaftStepResult) => void) | null = null;
  #sentSinceTick = 0;

  constructor(
    readonly variant: ComparedVariant,
    readonly seed: number,
    members: readonly Member[],
  ) {
    super(variant.cluster.rules, members);
  }

  copy(seed = this.seed): PairedRun {
    const copy = this.#continueAt(this.now, seed);
    copy.elections = this.elections;
    copy.sentSnapshots = this.sentSnapshots;
    return copy;
  }

  /**
   * Returns a copy whose clock is set to `now`, and whose counts of elections and snapshots are reset.
   * Random choices depend on the time, so this realigns two runs that took different times to boot.
   */
  copyAt(now: number): PairedRun {
    return this.#continueAt(now, this.seed);
  }

  #continueAt(now: number, seed: number): PairedRun {
    const copy = new PairedRun(this.variant, seed, this.members);
    copy.continueFrom(this, now - this.now);
    copy.recorded = this.recorded?.slice() ?? null;
    return copy;
  }

  /** Returns a number in [0, 1) that depends only on the seed and the arguments. */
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
    const step = this.variant.cluster.apply(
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
    return this.variant.latency * (0.5 + this.random(from, to));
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
