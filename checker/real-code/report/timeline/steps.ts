/**
 * Follows a saved run step by step. The file has only what each step changed and sent, so this derives the
 * states around each step, and the fate of each message.
 *
 * A run has no step that loses a message: it just never delivers it. So a message counts as lost in the step
 * that sends it. A stream is the exception, since it loses a message only when its connection breaks.
 */

import { pick, range } from "es-toolkit";

import type {
  Outcome,
  SavedRun,
  SavedState,
  SavedStep,
} from "#checker/real-code/failures/saved-run.ts";

/** The parts of a saved run that tell what happened. */
export type ShownRun = Pick<SavedRun, "property" | "setup" | "start" | "steps" | "recovery"> & {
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
  /** The states right after it was sent. */
  readonly states: ReportedStates;
  /** The indexes of the steps that deliver it. */
  readonly deliveries: number[];
  /** The index of the step in which it is lost. */
  loss?: number;
}

export interface PlacedStep extends SavedStep {
  /** Its position among the steps of the run, which those of the recovery follow. */
  readonly index: number;
  readonly isRecovery: boolean;
  readonly panics: boolean;
  readonly before: ReportedStates;
  readonly after: ReportedStates;
  readonly delivered: SentMessage | undefined;
  /** "older" is a message that comes in time, but could be taken for a later one that is lost or delayed. */
  arrival: "again" | "late" | "older" | undefined;
  readonly sent: readonly SentMessage[];
  readonly lost: SentMessage[];
  /** What it sends on a stream, and neither arrives nor is lost while the faults last. */
  readonly delayed: SentMessage[];
}

export interface PlacedRun {
  readonly initial: ReportedStates;
  readonly steps: readonly PlacedStep[];
  readonly messages: readonly SentMessage[];
}

export const stateBefore = ({ before, member }: PlacedStep): SavedState => before.get(member)!;
export const stateAfter = ({ after, member }: PlacedStep): SavedState => after.get(member)!;

export function placeSteps(run: ShownRun): PlacedRun {
  // A member whose first start has failed has no state of its own.
  const blank = range(1, run.setup.members + 1).map(
    (id) => [id, { leader: false, applied: [] }] as const,
  );
  const initial = applyOutcomes(new Map(blank), run.start);
  const post = new MessageRegister();
  post.send(0, -1, run.start, initial);

  const steps: PlacedStep[] = [];
  for (const [index, step] of [...run.steps, ...(run.recovery?.steps ?? [])].entries()) {
    const before = steps.at(-1)?.after ?? initial;
    const after = applyOutcomes(before, step.outcomes);
    const isRecovery = index >= run.steps.length;
    const delivery = post.receive(step, index, before);
    const sent = post.send(step.id, index, step.outcomes, after);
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

  const messages = post.list();
  if (steps.length > 0) settleFates(run, steps, messages);
  markOlderArrivals(steps.slice(0, run.steps.length));
  return { initial, steps, messages };
}

/** Only a member that panics gives no answer. A broken connection needs none, and the first of several ticks may have one. */
function hasPanicked({ property, steps }: ShownRun, step: SavedStep): boolean {
  if (step.outcomes.length === 0) return step.op !== "disconnect";
  return property === "NoPanic" && step === steps.at(-1) && ["timeout", "tick"].includes(step.op);
}

/** A member that hides its log, as while its disk is stalled, is shown with the last one that it reported. */
export function applyOutcomes(
  states: ReportedStates,
  outcomes: readonly Outcome[],
): ReportedStates {
  const after = new Map(states);
  for (const { member, state } of outcomes) {
    if (state === undefined) continue;
    const hidden = state.log ? {} : pick(states.get(member)!, ["first", "log", "commit"]);
    after.set(member, { ...hidden, ...state });
  }
  return after;
}

/** Finds the message that a delivery names, and says whether it comes in time. */
class MessageRegister {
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
  ): Pick<PlacedStep, "delivered" | "arrival"> {
    const { op, member, message: name } = step;
    if (op === "restart") this.#latestRestarts.set(member, index);
    // An adapter that dies may take the answer with it in which it sent the message.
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
   * A message is late if a later one has overtaken it, or if its receiver has meanwhile restarted or moved on to
   * a term above the sender's. A lower term alone shows nothing: the prompt answer to a pre-vote may have one.
   */
  #isLate({ from, to, sendStep, states }: SentMessage, now: ReportedStates): boolean {
    const overtaker = this.#latestArrivals.get(`${from} ${to}`) ?? -1;
    const restart = this.#latestRestarts.get(to) ?? -1;
    const termsThen = [from, to].map((id) => states.get(id)!.term ?? 0);
    return (
      sendStep < Math.max(overtaker, restart) || (now.get(to)!.term ?? 0) > Math.max(...termsThen)
    );
  }
}

/** Notes which messages are lost or delayed. Any other that does not arrive is in flight when the steps end. */
function settleFates(
  run: ShownRun,
  steps: readonly PlacedStep[],
  messages: readonly SentMessage[],
) {
  const isStream = run.hello.network === "stream";
  const faults = steps.filter(({ op }) => op === "disconnect" || op === "restart");
  // The answers of a violating step have had no chance to arrive.
  const faultsEnd = run.recovery ? run.steps.length : run.steps.length - 1;
  // A recovery delivers in the order of sending, so whatever it has passed over is lost.
  const passed =
    steps.findLast(({ isRecovery, delivered }) => isRecovery && delivered)?.delivered?.sendStep ??
    -1;

  for (const message of messages) {
    const { to, sendStep, deliveries } = message;
    const origin = steps[Math.max(0, sendStep)]!;
    const meetsFaults = sendStep < faultsEnd;

    let end: PlacedStep | undefined;
    if (deliveries.length === 0) {
      if (isStream) end = faults.find((step) => step.index > sendStep && breaksLink(step, message));
      const isForDownMember = !meetsFaults && run.recovery?.down.includes(to);
      if (isForDownMember || (meetsFaults ? !isStream : sendStep < passed)) end = origin;
    }

    if (end !== undefined) {
      message.loss = end.index;
      end.lost.push(message);
    } else if (meetsFaults && (deliveries[0] ?? Infinity) >= run.steps.length) {
      origin.delayed.push(message);
    }
  }
}

/** The sender, receiver and type of a message, which are all that a sentence says of it. */
export const labelMessage = ({ from, to, type }: SentMessage): string => `${from} ${to} ${type}`;

function markOlderArrivals(steps: readonly PlacedStep[]): void {
  const lastWithheld = new Map<string, number>();
  for (const step of steps) {
    const { delivered, lost, delayed } = step;
    if (delivered && delivered.sendStep < (lastWithheld.get(labelMessage(delivered)) ?? -1))
      step.arrival ??= "older";
    for (const each of [...lost, ...delayed]) lastWithheld.set(labelMessage(each), each.sendStep);
  }
}

function breaksLink({ op, member, arg }: PlacedStep, { from, to }: SentMessage): boolean {
  const ends = op === "restart" ? [member] : [member, arg];
  return ends.every((id) => id === from || id === to);
}
