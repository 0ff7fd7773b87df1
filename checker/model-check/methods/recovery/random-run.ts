/**
 * Continues an execution without faults, to see whether the cluster recovers. The members tick in a
 * random order, and every message arrives before the next tick.
 *
 * For example, this lets five election timeouts pass while member 3 is down:
 *
 *     const run = new RandomRun(runner, random, execution, [3]);
 *     run.wait(5);
 *
 * Once a run has violated one of the runner's invariants, it ignores all further actions.
 */

import { anyWrite, recordWriteStep } from "#checker/core/properties/client-write.ts";
import { evenChancePercent, type Random } from "#checker/core/random.ts";
import { pickChange } from "#checker/model-check/methods/sampling/nemesis/requests.ts";
import type { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type {
  ScheduleAction,
  ScheduleState,
} from "#checker/model-check/methods/sampling/schedule.ts";
import type { WriteHistory } from "#model/cluster/environment.ts";
import { maxDraws } from "#model/cluster/keys/step-cache.ts";
import { copyMember, type Member } from "#model/cluster/member.ts";
import { listArbitraryChanges } from "#model/cluster/requests/membership-changes.ts";
import { listActionsBeforeTick } from "#model/cluster/server-routine.ts";
import { mayUpgrade } from "#model/cluster/variants/variant-modules.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { listSingleChanges } from "#model/raft/membership.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, Role, SingleChange } from "#model/raft/node.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

/**
 * The most deliveries between two ticks. Without a limit, members that reply to each other forever
 * would hang the run.
 */
const maxDeliveries = 300;

/**
 * To detect such an endless exchange early, we remember every 16th delivery, and see whether it occurs
 * again.
 */
const deliveriesPerComparison = 16;

/** Returns the members at the end of an execution, with those in `down` marked as crashed. */
export const listMembers = ({ members }: ScheduleState, down: readonly NodeId[]): Member[] =>
  members.map((member) =>
    down.includes(member.node.id) ? copyMember(member, { up: false }) : member,
  );

export class RandomRun {
  /** The messages that have been sent in this run, and not yet delivered or lost. */
  readonly #inFlight: Message[] = [];
  /** The writes that clients have submitted. Once one is committed, only that is kept. */
  #writes: readonly WriteHistory[] = [];
  /**
   * If set, this member always gets the shortest election timeout and all others the longest, which
   * helps it to win.
   */
  favoredMember: NodeId | undefined;

  /**
   * @param execution - The execution so far. Each step replaces it with a longer one.
   * @param down - The members that take no step, and get no message.
   */
  constructor(
    readonly runner: ScheduleRunner,
    readonly random: Random,
    public execution: ScheduleState,
    public down: readonly NodeId[] = [],
  ) {}

  listMembers(): Member[] {
    return listMembers(this.execution, this.down);
  }

  listRunning(): NodeState[] {
    return this.execution.members
      .filter(({ up, node }) => up && !this.down.includes(node.id))
      .map(({ node }) => node);
  }

  /** A write that has been committed, or else the first that was submitted. */
  get write(): WriteHistory | undefined {
    return this.#writes[0];
  }

  /** True during a rolling upgrade in which every member still runs the old version. */
  get isBeforeUpgrade(): boolean {
    return this.execution.nodes.every((node) => mayUpgrade(node, this.runner.rules));
  }

  forgetWrites(): void {
    this.#writes = [];
  }

  /** Lets a number of election timeouts pass, without faults or requests. */
  wait(timeouts: number): void {
    for (let left = timeouts * this.runner.rules.electionTick; left > 0; left -= 1) this.tickAll();
  }

  /** Like {@link wait}, but returns the number of ticks in which a leader stepped down. */
  countLostLeaders(timeouts: number): number {
    const stillLeads = ({ id, term }: NodeState): boolean => {
      const now = this.execution.members[id - 1]!.node;
      return now.role === "leader" && now.term === term;
    };
    let lost = 0;
    for (let left = timeouts * this.runner.rules.electionTick; left > 0; left -= 1) {
      const leaders = this.listRunning().filter(({ role }) => role === "leader");
      this.tickAll();
      if (!leaders.every(stillLeads)) lost += 1;
    }
    return lost;
  }

  /** Lets every running server apply the committed entries that it has held back. */
  resumeApplying(): void {
    for (const { id } of this.listRunning())
      this.apply({ kind: "resumeApply", member: id, draw: 0 });
  }

  /**
   * Gives each running member one tick. Before it, the member's server acts, for example to report a
   * snapshot's result.
   */
  tickAll(): void {
    for (const { id: member } of this.random.shuffle(this.listRunning())) {
      for (const action of listActionsBeforeTick(this.listMembers(), member, this.runner.rules)) {
        // A notice is a failure detector's report that a peer is down. In the trace, the members in
        // `down` crash only at the end, so a notice about them before that must be recorded as an
        // injected input.
        const kind = action.kind === "notice" ? "input" : action.kind;
        this.apply({ ...action, kind, draw: this.drawTimeouts() } as ScheduleAction);
      }
      this.apply({ kind: "tick", member, draw: this.drawTimeouts() });
      this.deliverAll();
    }
  }

  /** Submits a write or a read to every running member in the given role. */
  submit(kind: "propose" | "read", role: Role): void {
    for (const node of this.listRunning()) {
      if (node.role === role) this.apply({ kind, member: node.id, draw: this.drawTimeouts() });
    }
    this.deliverAll();
  }

  /** Asks every running leader for a random membership change that concerns only `subjects`. */
  requestChange(subjects: readonly NodeId[]): void {
    for (const leader of this.listRunning().filter(({ role }) => role === "leader")) {
      const common = { member: leader.id, draw: this.drawTimeouts() };
      const changes = listArbitraryChanges(leader, this.runner.rules).filter((change) =>
        listSingleChanges<SingleChange>(change).every(({ member }) => subjects.includes(member)),
      );
      if (changes.length > 0)
        this.apply({ kind: "change", ...common, change: pickChange(changes, this.random) });
      // Clients go on writing during a change.
      if (this.random.chance(evenChancePercent)) this.apply({ kind: "propose", ...common });
    }
    this.deliverAll();
  }

  /** Delivers messages, oldest first, until none is left. By default, none is lost at random. */
  deliverAll(getLossPercent: (message: Message) => number = () => 0): void {
    let remembered: unknown = null;
    for (let i = 1; i <= maxDeliveries && this.#inFlight.length > 0; i += 1) {
      const message = this.#inFlight.shift()!;
      if (this.down.includes(message.to) || this.random.chance(getLossPercent(message))) continue;

      // If the same message reaches an unchanged member again, the exchange may never end, so we drop
      // it.
      const delivery = [message, this.execution.members[message.to - 1]!.node];
      if (isJsonEqual(delivery, remembered)) continue;
      if (i % deliveriesPerComparison === 0) remembered = delivery;

      this.apply({ kind: "deliver", member: message.to, message, draw: this.drawTimeouts() });
    }
    this.loseAll();
  }

  loseAll(): void {
    this.#inFlight.length = 0;
  }

  get hasMessagesInFlight(): boolean {
    return this.#inFlight.length > 0;
  }

  /** Takes an action, or does nothing if it is not enabled. */
  apply(action: ScheduleAction): void {
    if (this.execution.violated !== null) return;
    const next = this.runner.extend(this.execution, this.#withBiasedTimeouts(action));
    if (next === null) return;
    this.#trackWrites(action, next);
    this.execution = next;
    this.#inFlight.push(...next.lastSent);
  }

  /** Returns an action's `draw`. Each of its digits in base `electionTick` selects one random timeout. */
  drawTimeouts(): number {
    return this.random.drawInteger(this.runner.rules.electionTick ** maxDraws);
  }

  #withBiasedTimeouts(action: ScheduleAction): ScheduleAction {
    if (this.favoredMember === undefined) return action;
    const longest = this.runner.rules.electionTick ** maxDraws - 1;
    return { ...action, draw: action.member === this.favoredMember ? 0 : longest };
  }

  /** Updates the progress of the submitted writes after a step, until one of them is committed. */
  #trackWrites({ kind, member }: ScheduleAction, next: ScheduleState): void {
    const { write } = this;
    const isSubmission = kind === "propose";
    if (write === undefined && !isSubmission) return;
    if (write !== undefined && isCommitted(write)) return;

    const before = this.execution.members[member - 1]!.node;
    const step = { isSubmission, before, after: next.members[member - 1]!.node };
    const known = isSubmission ? [...this.#writes, anyWrite] : this.#writes;
    const writes = known.map((each) => recordWriteStep(each, step));
    const committed = writes.find(isCommitted);
    this.#writes = committed === undefined ? writes : [committed];
  }
}

const isCommitted = ({ committedBy }: WriteHistory): boolean => committedBy.length > 0;
