/**
 * Continues an execution at random on a synchronous network: the members tick in a random order, and
 * every message arrives before the next tick. This is how a cluster runs once faults have stopped.
 *
 * For example, this lets five election timeouts pass while member 3 is down:
 *
 *     const run = new RandomRun(runner, random, execution, [3]);
 *     run.wait(5);
 *
 * A run stands still once it has violated one of the runner's invariants.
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

/** The limit on deliveries between two ticks, for messages that would circulate without end. */
const maxDeliveries = 300;

/** The longest period of an exchange that is recognized as a repetition before that limit. */
const deliveriesPerComparison = 16;

/** Returns the members at the end of an execution, if those in `down` then crash. */
export const listMembers = ({ members }: ScheduleState, down: readonly NodeId[]): Member[] =>
  members.map((member) =>
    down.includes(member.node.id) ? copyMember(member, { up: false }) : member,
  );

export class RandomRun {
  /** The messages that have been sent in this run, and not yet delivered or lost. */
  readonly #inFlight: Message[] = [];
  /** The writes that clients have submitted. Once one is committed, only that is kept. */
  #writes: readonly WriteHistory[] = [];
  /** If it is set, this member always draws the shortest timeout, and all others the longest. */
  luckyMember: NodeId | undefined;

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

  /** Whether this is a rollout in which no member has been upgraded. */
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

  /** Waits likewise, and counts the ticks in which a leader loses its place. */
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

  /** Gives each running member one tick, after what its server does by itself. */
  tickAll(): void {
    for (const { id: member } of this.random.shuffle(this.listRunning())) {
      for (const action of listActionsBeforeTick(this.listMembers(), member, this.runner.rules)) {
        // The members in `down` crash only at the end of a trace. Until then, a notice about them is a fault.
        const kind = action.kind === "notice" ? "input" : action.kind;
        this.apply({ ...action, kind, draw: this.drawTimeouts() } as ScheduleAction);
      }
      this.apply({ kind: "tick", member, draw: this.drawTimeouts() });
      this.deliverAll();
    }
  }

  /** Submits a write or a read to every running member that has a role. */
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

      // If the same message returns to an unchanged member, the exchange may never end, so it is lost.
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

  /** Takes an action, unless the runner does not allow it now. */
  apply(action: ScheduleAction): void {
    if (this.execution.violated !== null) return;
    const next = this.runner.extend(this.execution, this.#withLuck(action));
    if (next === null) return;
    this.#followWrites(action, next);
    this.execution = next;
    this.#inFlight.push(...next.lastSent);
  }

  /** Returns an action's `draw`. Each of its digits in base `electionTick` selects one random timeout. */
  drawTimeouts(): number {
    return this.random.drawInteger(this.runner.rules.electionTick ** maxDraws);
  }

  #withLuck(action: ScheduleAction): ScheduleAction {
    if (this.luckyMember === undefined) return action;
    const longest = this.runner.rules.electionTick ** maxDraws - 1;
    return { ...action, draw: action.member === this.luckyMember ? 0 : longest };
  }

  #followWrites({ kind, member }: ScheduleAction, next: ScheduleState): void {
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
