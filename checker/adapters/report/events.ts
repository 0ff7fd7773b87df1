/**
 * Tells a run as a few events. A shrunk run still has many steps that only carry a message from one member to
 * the next. An election of six steps becomes one event, and a step that changes nothing joins the next one that does:
 *
 *     3 times out, and wins term 2 with 1
 *     a client writes 1 at 3
 *     3 sends Heartbeat; 2 gets Append from 3 (entries 2), and applies write 1
 */

import { compact, sumBy, uniq } from "es-toolkit";

import type { Outcome, SavedState, SavedStep } from "#checker/adapters/failures/saved-run.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun, formatList, truncate } from "#traces/util/format.ts";

/** The state of each member, by its name. */
export type States = ReadonlyMap<string, SavedState>;

/** A step, with the states around it. */
export interface PlacedStep extends SavedStep {
  readonly before: States;
  readonly after: States;
  /** A message is late if its receiver has since restarted, has a later term, or has got a later one from that sender. */
  readonly arrival: "again" | "late" | undefined;
}

export interface RunEvent {
  readonly text: string;
  readonly steps: readonly PlacedStep[];
}

const maxNoteLength = 70;
const maxIdleTexts = 3;

/** A member that hides its log, as while its disk is stalled, is shown with the last one that it reported. */
export function applyOutcomes(states: States, outcomes: readonly Outcome[]): States {
  const after = new Map(states);
  for (const { member, state } of outcomes)
    if (state) after.set(String(member), { ...states.get(String(member)), ...state });
  return after;
}

export function placeSteps(start: States, steps: readonly SavedStep[]): PlacedStep[] {
  const placed = new Map<number, PlacedStep>();
  const delivered = new Set<string>();
  /** For each link, the step that sent the latest message that has arrived. */
  const latestCauses = new Map<string, number>();
  const latestRestarts = new Map<number, number>();

  let before = start;
  for (const step of steps) {
    const { id, member, message } = step;
    let arrival: PlacedStep["arrival"];
    if (message !== undefined) {
      const link = `${message.from} ${member}`;
      const name = `${link} ${message.cause} ${message.nth} ${message.type}`;
      const sender = placed.get(message.cause)?.after.get(String(message.from));
      const isStale = sender !== undefined && sender.term! < before.get(String(member))!.term!;
      const latestCause = latestCauses.get(link) ?? 0;
      const isOvertaken = message.cause < Math.max(latestCause, latestRestarts.get(member) ?? 0);
      if (delivered.has(name)) arrival = "again";
      else if (isStale || isOvertaken) arrival = "late";
      delivered.add(name);
      latestCauses.set(link, Math.max(latestCause, message.cause));
    }
    if (step.op === "restart") latestRestarts.set(member, id);
    const after = applyOutcomes(before, step.outcomes);
    placed.set(id, { ...step, before, after, arrival });
    before = after;
  }
  return [...placed.values()];
}

export function listEvents(steps: readonly PlacedStep[]): RunEvent[] {
  const events: RunEvent[] = [];
  /** The number of the event that tells each step, by the step's ID. */
  const numbers = new Map<number, number>();
  let first = 0;
  for (let i = 0; i < steps.length; i += 1) {
    const step = steps[i]!;
    const election = findElection(steps, i);
    if (election === null && isIdle(step) && !step.arrival && i < steps.length - 1) continue;

    const idle = steps.slice(first, i);
    const origin = numbers.get(step.message?.cause ?? 0);
    const text = election
      ? describeElection(election)
      : describeStep(joinTicks(step, idle), origin);
    i += (election?.length ?? 1) - 1;
    const own = steps.slice(first, i + 1);
    events.push({ text: [...summarizeIdleSteps(idle), text].join("; "), steps: own });
    for (const { id } of own) numbers.set(id, events.length);
    first = i + 1;
  }
  return events;
}

/** Names the messages that were sent or delivered on the way to an event. The page has their notes. */
function summarizeIdleSteps(idle: readonly PlacedStep[]): string[] {
  const texts = idle.flatMap((step) => {
    if (step.message !== undefined) return `${step.member} gets ${toPlainLine(step.message.type)}`;
    return listSent(step).length > 0 ? describeTimer(step) : [];
  });
  const distinct = uniq(texts);
  return distinct.length > maxIdleTexts ? ["…", ...distinct.slice(-maxIdleTexts)] : distinct;
}

/** A wait also includes the member's ticks that have changed nothing. */
function joinTicks(step: PlacedStep, idle: readonly PlacedStep[]): PlacedStep {
  if (step.op !== "tick") return step;
  const earlier = idle.filter(({ op, member }) => op === "tick" && member === step.member);
  return { ...step, arg: sumBy([...earlier, step], ({ arg }) => arg) };
}

const isTimer = ({ op }: SavedStep): boolean => op === "timeout" || op === "tick";

const listSent = ({ outcomes }: SavedStep) => outcomes.flatMap(({ sent }) => sent ?? []);

export const isIdle = (step: SavedStep): boolean =>
  (isTimer(step) || step.op === "deliver") &&
  step.outcomes.every(({ state, acked, refused, reads }) => !(state ?? acked ?? refused ?? reads));

export const stateBefore = ({ before, member }: PlacedStep) => before.get(String(member))!;
export const stateAfter = ({ after, member }: PlacedStep) => after.get(String(member))!;

export const isElected = (step: PlacedStep): boolean =>
  stateAfter(step).leader &&
  (!stateBefore(step).leader || stateAfter(step).term !== stateBefore(step).term);

/** Returns the steps from a timeout to the victory, if only that election's own messages arrive in between, each once. */
function findElection(steps: readonly PlacedStep[], start: number): PlacedStep[] | null {
  const timeout = steps[start]!;
  if (!isTimer(timeout) || stateBefore(timeout).leader) return null;

  const election: PlacedStep[] = [];
  for (let i = start; i < steps.length; i += 1) {
    const step = steps[i]!;
    const isConsequence = election.some(({ id }) => id === step.message?.cause);
    if (step !== timeout && (!isConsequence || step.arrival === "again")) return null;
    election.push(step);
    if (step.member === timeout.member && isElected(step)) return election;
  }
  return null;
}

function describeElection(election: readonly PlacedStep[]): string {
  const last = election.at(-1)!;
  const answers = election.filter(({ member }) => member === last.member);
  const voters = uniq(answers.flatMap(({ message }) => message?.from ?? [])).sort();
  const { term } = stateAfter(last);
  const prize = term === undefined ? "the election" : `term ${term}`;
  const help = voters.length === 0 ? "alone" : `with ${formatList(voters.map(String))}`;
  return `${last.member} times out, and wins ${prize} ${help}`;
}

/**
 * Words one step, with what a reader would not see in the members' states.
 *
 * @param origin - The number of the event in which its message was sent.
 */
export function describeStep(step: PlacedStep, origin?: number): string {
  const effects =
    step.outcomes.length === 0 && step.op !== "disconnect" ? ["fails"] : listEffects(step);
  if (effects.length === 0 && step.op === "deliver" && isIdle(step))
    effects.push(...listReplies(step));
  const action = describeAction(step, origin);
  if (effects.length === 0) return action;
  const isSubject = action.startsWith(`${step.member} `);
  return `${action}, ${isSubject ? "and" : "which"} ${formatList(effects)}`;
}

function describeAction(step: PlacedStep, origin: number | undefined): string {
  const { op, member, arg, message } = step;
  switch (op) {
    case "deliver": {
      const delay = step.arrival && origin ? `${step.arrival}, from event ${origin}` : step.arrival;
      const details = compact([delay, message!.note && truncate(message!.note, maxNoteLength)]);
      const arrival = `${member} gets ${toPlainLine(message!.type)} from ${message!.from}`;
      return details.length === 0 ? arrival : `${arrival} (${details.join("; ")})`;
    }
    case "timeout":
    case "tick":
      return describeTimer(step);
    case "propose":
      return `a client writes ${arg} at ${member}`;
    case "read":
      return `a client reads at ${member}`;
    case "restart":
      return `${member} restarts`;
    case "compact":
      return `${member} compacts its log`;
    case "add":
    case "remove":
      return `${member} is asked to ${op} ${arg}`;
    case "addLearner":
      return `${member} is asked to add ${arg} as a learner`;
    case "finish":
      return `a pending ${step.job!.kind} of ${member} completes`;
    case "fail":
      return `a pending ${step.job!.kind} of ${member} fails`;
    case "transfer":
      return `${member} is asked to hand over to ${arg}`;
    case "stall":
      return `the disk of ${member} stalls`;
    case "sync":
      return `the disk of ${member} completes its writes`;
    case "disconnect":
      return `the connection between ${member} and ${arg} breaks`;
  }
}

function describeTimer(step: PlacedStep): string {
  const { op, member, arg } = step;
  const types = uniq(listSent(step).map(({ type }) => toPlainLine(type)));
  if (types.length > 0 && stateBefore(step).leader) return `${member} sends ${formatList(types)}`;
  if (op === "timeout" && stateBefore(step).leader) return `${member} waits`;
  if (types.length > 0 || op === "timeout") return `${member} times out`;
  return `${member} waits for ${formatCountWithNoun(arg, "tick")}`;
}

/** A delivery that leaves the table as it was must still show what it has caused. */
function listReplies(step: PlacedStep): string[] {
  const types = uniq(listSent(step).map(({ type }) => toPlainLine(type)));
  return types.length === 0 ? [] : [`sends ${formatList(types)}`];
}

function listEffects(step: PlacedStep): string[] {
  const [before, after] = [stateBefore(step), stateAfter(step)];
  const {
    acked = [],
    refused = [],
    reads = [],
  } = step.outcomes.find(({ member }) => member === step.member) ?? {};
  const applied = after.applied.filter((write, i) => write !== before.applied[i]);
  const onlyApplied = applied.filter((write) => !acked.includes(write));

  return compact([
    isElected(step) && (after.term === undefined ? "is elected" : `wins term ${after.term}`),
    before.leader && !after.leader && step.op !== "restart" && "steps down",
    step.op !== "restart" && onlyApplied.length > 0 && `applies ${nameWrites(onlyApplied)}`,
    acked.length > 0 && `acknowledges ${nameWrites(acked)}`,
    refused.length > 0 && `refuses ${nameWrites(refused)}`,
    ...uniq(
      reads.map(([, length]) => `answers a read with ${formatCountWithNoun(length!, "write")}`),
    ),
  ]);
}

const nameWrites = (writes: readonly number[]): string =>
  `${writes.length === 1 ? "write" : "writes"} ${formatList(writes.map(String))}`;
