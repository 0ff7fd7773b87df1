/**
 * Reconstructs what happened in each step of a saved run.
 *
 * The file records only what each step changed and sent. To describe a step, we also need the states of
 * all members around it, and what became of each message. For example, if step 3 sends Vote to n2 and
 * n3, and only n2 ever receives it, we annotate step 3 with a lost Vote to n3.
 *
 * A run has no step that drops a message. It simply never delivers it, so we count the message as lost in
 * the step that sends it. On a stream network, a message is lost only when its connection breaks.
 */

import { pick, range } from "es-toolkit";

import type {
  Outcome,
  SavedRun,
  SavedState,
  SavedStep,
} from "#checker/real-code/failures/saved-run.ts";
import { isRestartOp } from "#checker/real-code/run/schedule.ts";

/** The parts of a saved run that its table and its page need. */
export type ShownRun = Pick<
  SavedRun,
  "property" | "reason" | "setup" | "start" | "steps" | "recovery"
> & {
  readonly hello: Pick<SavedRun["hello"], "network">;
};

/** The state of each member, by its ID. */
export type ReportedStates = ReadonlyMap<number, SavedState>;

export interface SentMessage {
  readonly from: number;
  readonly to: number;
  readonly type: string;
  readonly note: string | undefined;
  /** The index of the sending step, or -1 for a member's first start. */
  readonly sendStep: number;
  /** The states of all members right after the message was sent. */
  readonly states: ReportedStates;
  /** The indexes of the steps that deliver it. */
  readonly deliveries: number[];
  /** The index of the step in which it is lost. */
  loss?: number;
}

export interface AnnotatedStep extends SavedStep {
  /** The step's position in the run. The steps of the liveness check come last. */
  readonly index: number;
  /** True if the step belongs to the liveness check (`recovery` in the file), after faults have stopped. */
  readonly isRecovery: boolean;
  readonly panics: boolean;
  readonly before: ReportedStates;
  readonly after: ReportedStates;
  readonly delivered: SentMessage | undefined;
  /**
   * Set if the delivered message is not the one that a reader would expect. It is a duplicate ("again"),
   * was delayed ("late"), or could be mistaken for a later message of its kind that never arrives ("older").
   */
  arrival: "again" | "late" | "older" | undefined;
  readonly sent: readonly SentMessage[];
  readonly lost: SentMessage[];
  /** The messages that the step sends on a stream, and that are still in flight when the faults stop. */
  readonly delayed: SentMessage[];
}

interface AnnotatedRun {
  readonly initial: ReportedStates;
  readonly steps: readonly AnnotatedStep[];
  readonly messages: readonly SentMessage[];
}

export const stateBefore = ({ before, member }: AnnotatedStep): SavedState => before.get(member)!;
export const stateAfter = ({ after, member }: AnnotatedStep): SavedState => after.get(member)!;

/** Omits the outcomes of other members, which can react to a broken connection within the same step. */
export const listOwnOutcomes = ({ outcomes, member }: AnnotatedStep): Outcome[] =>
  outcomes.filter((outcome) => outcome.member === member);

export const isTimerStep = ({ op }: SavedStep): boolean => op === "timeout" || op === "tick";

export function annotateSteps(run: ShownRun): AnnotatedRun {
  // A member whose first start has failed has no state of its own.
  const blank = range(1, run.setup.members + 1).map(
    (id) => [id, { leader: false, applied: [] }] as const,
  );
  const initial = applyOutcomes(new Map(blank), run.start);
  const tracker = new MessageTracker();
  tracker.send(0, -1, run.start, initial);

  const steps: AnnotatedStep[] = [];
  for (const [index, step] of [...run.steps, ...(run.recovery?.steps ?? [])].entries()) {
    const before = steps.at(-1)?.after ?? initial;
    const after = applyOutcomes(before, step.outcomes);
    const isRecovery = index >= run.steps.length;
    const delivery = tracker.receive(step, index, before);
    const sent = tracker.send(step.id, index, step.outcomes, after);
    steps.push({
      ...step,
      index,
      isRecovery,
      panics: hasPanicked(run, step),
      before,
      after,
      ...delivery,
      sent,
      lost: [],
      delayed: [],
    });
  }

  const messages = tracker.list();
  if (steps.length > 0) markUndeliveredMessages(run, steps, messages);
  markOlderArrivals(steps.slice(0, run.steps.length));
  return { initial, steps, messages };
}

/**
 * Reporting `candidate` is optional. If a run has an election between members but no candidate, a member
 * that is not the leader may be either a follower or a candidate.
 */
export function mayHideCandidates({ steps, recovery }: ShownRun): boolean {
  const all = [...steps, ...(recovery?.steps ?? [])];
  const outcomes = all.flatMap((step) => step.outcomes);
  return (
    outcomes.some(({ sent }) => sent?.length) && !outcomes.some(({ state }) => state?.candidate)
  );
}

/**
 * A step without a response is a panic, except for a broken connection, which may need no command.
 * A step of several ticks can also panic after its first ticks have had responses.
 */
function hasPanicked({ property, steps }: ShownRun, step: SavedStep): boolean {
  if (step.outcomes.length === 0) return step.op !== "disconnect";
  return property === "NoPanic" && step === steps.at(-1) && isTimerStep(step);
}

/** An adapter may omit a log, for example while the disk is stalled. We then keep the last reported one. */
export function applyOutcomes(
  states: ReportedStates,
  outcomes: readonly Outcome[],
): ReportedStates {
  const after = new Map(states);
  for (const { member, state } of outcomes) {
    if (state === undefined) continue;
    const lastReported = state.log ? {} : pick(states.get(member)!, ["first", "log", "commit"]);
    after.set(member, { ...lastReported, ...state });
  }
  return after;
}

/** Matches each delivery with the message that an earlier step sent, and detects duplicates and delays. */
class MessageTracker {
  /** The messages that one step has sent with one type on one link, in their order. */
  readonly #batches = new Map<string, SentMessage[]>();
  /** For each link, the step that sent the latest message that has arrived. */
  readonly #latestArrivals = new Map<string, number>();
  readonly #latestRestarts = new Map<number, number>();

  list(): SentMessage[] {
    return [...this.#batches.values()].flat();
  }

  send(id: number, sendStep: number, outcomes: readonly Outcome[], states: ReportedStates) {
    return outcomes.flatMap(({ member: from, sent = [] }) =>
      sent.map(({ to, type, note }) => {
        const message: SentMessage = { from, to, type, note, sendStep, states, deliveries: [] };
        const key = `${id} ${from} ${to} ${type}`;
        this.#batches.set(key, [...(this.#batches.get(key) ?? []), message]);
        return message;
      }),
    );
  }

  receive(
    step: SavedStep,
    index: number,
    before: ReportedStates,
  ): Pick<AnnotatedStep, "delivered" | "arrival"> {
    const { op, member, message: name } = step;
    if (isRestartOp(op)) this.#latestRestarts.set(member, index);
    // The message is unknown if the adapter crashed before the response that sent it was recorded.
    const delivered =
      name && this.#batches.get(`${name.cause} ${name.from} ${member} ${name.type}`)?.[name.nth];
    if (delivered === undefined) return { delivered, arrival: undefined };

    const isLate = this.#isLate(delivered, before);
    const link = `${delivered.from} ${member}`;
    this.#latestArrivals.set(
      link,
      Math.max(delivered.sendStep, this.#latestArrivals.get(link) ?? -1),
    );
    delivered.deliveries.push(index);
    if (delivered.deliveries.length > 1) return { delivered, arrival: "again" };
    return { delivered, arrival: isLate ? "late" : undefined };
  }

  /**
   * A message is late if a later one on its link has already arrived, or if its receiver has since restarted
   * or moved to a higher term than either end had at the time. It is not enough that the sender's term is
   * lower than the receiver's, because that is normal for a prompt reply to a pre-vote.
   */
  #isLate({ from, to, sendStep, states }: SentMessage, now: ReportedStates): boolean {
    const latestArrival = this.#latestArrivals.get(`${from} ${to}`) ?? -1;
    const restart = this.#latestRestarts.get(to) ?? -1;
    const termsThen = [from, to].map((id) => states.get(id)!.term ?? 0);
    return (
      sendStep < Math.max(latestArrival, restart) ||
      (now.get(to)!.term ?? 0) > Math.max(...termsThen)
    );
  }
}

/** Marks messages as lost or delayed. Any other message that never arrives is still in flight at the end. */
function markUndeliveredMessages(
  run: ShownRun,
  steps: readonly AnnotatedStep[],
  messages: readonly SentMessage[],
) {
  const isStream = run.hello.network === "stream";
  const faults = steps.filter(({ op }) => op === "disconnect" || isRestartOp(op));
  // The messages that the violating step sends have had no chance to arrive.
  const faultsEnd = run.recovery ? run.steps.length : run.steps.length - 1;
  // The liveness check delivers messages in the order of sending, so any that it has skipped are lost.
  const latestDeliveredSend =
    steps.findLast(({ isRecovery, delivered }) => isRecovery && delivered)?.delivered?.sendStep ??
    -1;

  for (const message of messages) {
    const { to, sendStep, deliveries } = message;
    const origin = steps[Math.max(0, sendStep)]!;
    const isSentDuringFaults = sendStep < faultsEnd;

    const isLostAtOnce = isSentDuringFaults
      ? !isStream
      : sendStep < latestDeliveredSend || run.recovery?.down.includes(to);
    const findDisconnect = () =>
      isStream
        ? faults.find((step) => step.index > sendStep && breaksLink(step, message))
        : undefined;

    let lossStep: AnnotatedStep | undefined;
    if (deliveries.length === 0) lossStep = isLostAtOnce ? origin : findDisconnect();

    if (lossStep !== undefined) {
      message.loss = lossStep.index;
      lossStep.lost.push(message);
    } else if (isSentDuringFaults && (deliveries[0] ?? Infinity) >= run.steps.length) {
      origin.delayed.push(message);
    }
  }
}

/** Messages with the same key look the same in a sentence, which gives only the sender, receiver and type. */
export const messageKindKey = ({ from, to, type }: SentMessage): string => `${from} ${to} ${type}`;

function markOlderArrivals(steps: readonly AnnotatedStep[]): void {
  const lastUndelivered = new Map<string, number>();
  for (const step of steps) {
    const { delivered, lost, delayed } = step;
    if (delivered && delivered.sendStep < (lastUndelivered.get(messageKindKey(delivered)) ?? -1))
      step.arrival ??= "older";
    for (const each of [...lost, ...delayed])
      lastUndelivered.set(messageKindKey(each), each.sendStep);
  }
}

function breaksLink({ op, member, arg }: AnnotatedStep, { from, to }: SentMessage): boolean {
  const ends = isRestartOp(op) ? [member] : [member, arg];
  return ends.every((id) => id === from || id === to);
}
