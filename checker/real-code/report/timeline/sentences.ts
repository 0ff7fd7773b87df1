/**
 * Describes the steps of a run in plain sentences. A description has up to three parts: the input,
 * its effects (see effects.ts), and the messages that never arrive. For example:
 *
 *     A client writes v1 to n2. n2 appends index 3. n2's Append to n1 is lost.
 *     n3 receives Append from n2, steps down and overwrites index 3.
 */

import { compact, countBy, sumBy, uniq, without } from "es-toolkit";

import { labelMember, labelMembers } from "#checker/real-code/run/labels.ts";
import { formatWrittenValues } from "#traces/render/values.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun, formatList, truncate } from "#traces/util/format.ts";
import { isElected, listEffects } from "./effects.ts";
import {
  isTimerStep,
  messageKindKey,
  stateAfter,
  stateBefore,
  type AnnotatedStep,
  type SentMessage,
} from "./steps.ts";

type Steps = readonly AnnotatedStep[];

/** An input is either something that the member does, such as "restarts", or a sentence with another subject. */
type InputText = { readonly predicate: string } | { readonly sentence: string };

const maxNoteLength = 70;

/** Describes one step completely, including every message that it sends. */
export function describeStep(step: AnnotatedStep): string {
  const sendStep = step.delivered?.sendStep ?? -1;
  const input = describeInput([step], sendStep < 0 ? undefined : `step ${sendStep + 1}`);

  const sent = step.sent.filter(({ from }) => from === step.member);
  const text = joinSentences([step], input, [...listEffects([step]), ...describeSending(sent)]);
  const note = findAdapterNote([step]);
  return note === undefined ? text : `${text} (${note})`;
}

/**
 * Describes one step, or several consecutive steps of the same kind, as one event.
 *
 * @param origin - Where the first step's message was sent, such as "event 4".
 */
export function describeSimilarSteps(steps: Steps, origin?: string): string {
  const first = steps[0]!;
  const effects = listEffects(steps);
  // A message that never arrives gets a sentence of its own.
  const sent = steps.flatMap((step) => without(step.sent, ...step.lost, ...step.delayed));

  // Messages are usually implied by the effects. Without any, they are the reason why the step matters.
  if (isTimerStep(first) && !startsElection(first)) effects.push(...describeSending(sent));
  if (first.op === "deliver" && effects.length === 0)
    effects.push(...describeSending(sent.filter(({ deliveries }) => deliveries.length > 0)));
  return joinSentences(steps, describeInput(steps, origin), effects);
}

/** Describes the steps from the start of an election to its candidate's victory. */
export function describeElection(steps: Steps): string {
  const victory = steps.at(-1)!;
  const replies = steps.filter(({ member }) => member === victory.member);
  const voters = uniq(replies.flatMap(({ message }) => message?.from ?? []));

  let votes = `the votes of ${labelMembers(voters)}`;
  if (voters.length === 1) votes = `${labelMembers(voters)}'s vote`;
  if (voters.length === 0) votes = "its own vote";

  const election = `${labelMember(victory.member)} starts an election and wins it with ${votes}.`;
  return [election, ...describeUndelivered(steps)].join(" ");
}

/** Counts what happens in steps that change nothing, as in "3 ticks pass. 6 Heartbeat messages arrive". */
export function describeRoutineSteps(steps: Steps): string {
  const ticksByMember = countBy(
    steps.filter(({ op }) => op === "tick"),
    ({ member }) => member,
  );
  const ticks = Math.max(0, ...Object.values(ticksByMember));
  const arrivals = steps.flatMap(({ message }) => message ?? []);
  const arrivalsByType = Array.from(
    Map.groupBy(arrivals, ({ type }) => type),
    ([type, { length }]) => countMessages(length, type),
  );
  const losses = sumBy(steps, ({ lost }) => lost.length);

  return compact([
    ticks > 0 && `${formatCountWithNoun(ticks, "tick")} ${ticks === 1 ? "passes" : "pass"}.`,
    arrivals.length > 0 &&
      `${formatList(arrivalsByType)} ${arrivals.length === 1 ? "arrives" : "arrive"}, and no state changes.`,
    losses > 0 && `${formatCountWithNoun(losses, "message")} ${losses === 1 ? "is" : "are"} lost.`,
  ]).join(" ");
}

/** Returns the adapter's own description of a single step's message or job, as in "Append: term 2, index 1". */
export function findAdapterNote(steps: Steps): string | undefined {
  if (steps.length > 1) return undefined;
  const { message, job } = steps[0]!;
  if (message?.note)
    return `${toPlainLine(message.type)}: ${truncate(message.note, maxNoteLength)}`;
  if (job === undefined) return undefined;

  const pending = stateBefore(steps[0]!).jobs?.find(
    ({ kind, cause, nth }) => kind === job.kind && cause === job.cause && nth === job.nth,
  );
  return pending?.note ? `${job.kind}: ${truncate(pending.note, maxNoteLength)}` : undefined;
}

function joinSentences(steps: Steps, input: InputText, effects: readonly string[]): string {
  const describeMember = (phrases: readonly string[]) =>
    phrases.length === 0 ? [] : [`${labelMember(steps[0]!.member)} ${formatList(phrases)}.`];

  const sentences =
    "predicate" in input
      ? describeMember([input.predicate, ...effects])
      : [`${input.sentence}.`, ...describeMember(effects)];
  return [...sentences, ...describeUndelivered(steps)].join(" ");
}

function describeInput(steps: Steps, origin: string | undefined): InputText {
  const { op, member, arg, job } = steps[0]!;
  const [name, peer] = [labelMember(member), labelMember(arg)];
  const times = steps.length === 1 ? "" : ` ${steps.length} times`;
  const describeRequest = (request: string) => ({
    sentence: `A client asks ${name}${times} to ${request}`,
  });

  switch (op) {
    case "deliver":
      return { predicate: describeDelivery(steps, origin) };
    case "timeout":
    case "tick":
      return describeTimer(steps, times);

    case "propose": {
      const values = formatWrittenValues(steps.map((step) => step.arg));
      const subject = steps.length === 1 ? "A client writes" : "Clients write";
      return { sentence: `${subject} ${values} to ${name}` };
    }
    case "read":
      return { sentence: `A client reads from ${name}${times}` };
    case "add":
      return describeRequest(`add ${peer} as a voter`);
    case "addLearner":
      return describeRequest(`add ${peer} as a learner`);
    case "demote":
      return describeRequest(`demote ${peer} to a learner`);
    case "remove":
      return describeRequest(`remove ${peer} from the cluster`);
    case "transfer":
      return describeRequest(`transfer the leadership to ${peer}`);

    case "restart":
      return { predicate: `restarts${times}` };
    case "crash":
      return { sentence: `${name} crashes and restarts${times}, keeping its unsynced writes` };
    case "tornRestart":
      return {
        sentence: `${name} loses power and restarts${times}, keeping only some of its unsynced writes`,
      };
    case "disconnect":
      return { sentence: `The connection between ${name} and ${peer} breaks${times}` };
    case "suspect":
      return { predicate: `is told${times} that ${peer} is down` };

    case "compact":
      return { predicate: `compacts its log${times}` };
    case "stall":
      return { sentence: `${name}'s disk stalls${times}` };
    case "sync":
      return { sentence: `${name}'s disk resumes and completes its pending writes${times}` };
    case "finish":
      return { sentence: `A pending ${job!.kind} job on ${name} completes${times}` };
    case "fail":
      return { sentence: `A pending ${job!.kind} job on ${name} fails${times}` };
  }
}

const arrivalAdjectives = { again: "duplicate", late: "delayed", older: "earlier" } as const;

/** Returns a phrase such as "receives Vote from n3", or "receives a delayed Vote from n3 (sent in event 2)". */
function describeDelivery(steps: Steps, origin: string | undefined): string {
  const { message, arrival } = steps[0]!;
  const sender = labelMember(message!.from);
  if (arrival === undefined)
    return `receives ${countMessages(steps.length, message!.type)} from ${sender}`;

  const kind = `${arrivalAdjectives[arrival]} ${message!.type}`;
  if (steps.length > 1) return `receives ${countMessages(steps.length, kind)} from ${sender}`;
  const text = `receives ${arrival === "older" ? "an" : "a"} ${toPlainLine(kind)} from ${sender}`;
  return origin === undefined ? text : `${text} (sent in ${origin})`;
}

/**
 * We never say that a member "times out". The step "timeout" only ticks until the member reacts in
 * some way, and that may be at its first tick, for example to send a heartbeat or to start a disk write.
 */
function describeTimer(steps: Steps, times: string): InputText {
  const step = steps[0]!;
  if (startsElection(step)) return { predicate: `starts an election${times}` };

  const name = labelMember(step.member);
  // During the liveness check, the ticks before this one have no event, so a count would mislead.
  if (step.op === "timeout" || step.isRecovery) return { sentence: `Time passes on ${name}` };
  const ticks = sumBy(steps, ({ arg }) => arg);
  return { sentence: `${name}'s clock advances by ${formatCountWithNoun(ticks, "tick")}` };
}

function startsElection(step: AnnotatedStep): boolean {
  const [before, after] = [stateBefore(step), stateAfter(step)];
  const becomesCandidate = after.candidate === true && !before.candidate;
  return becomesCandidate || after.term! > before.term! || isElected(before, after);
}

/** Returns a phrase for each type of message, such as "sends Vote to n2 and n3". */
function describeSending(messages: readonly SentMessage[]): string[] {
  return Array.from(
    Map.groupBy(messages, ({ type }) => type),
    ([type, sameType]) => `sends ${toPlainLine(type)} to ${nameReceivers(sameType)}`,
  );
}

/** Returns a sentence for each sender and type of the messages that are lost or delayed. */
function describeUndelivered(steps: Steps): string[] {
  const sent = steps.flatMap((step) => step.sent);
  return (["lost", "delayed"] as const).flatMap((outcome) => {
    const undelivered = steps.flatMap((step) => step[outcome]);
    const groups = Map.groupBy(undelivered, ({ from, type }) => `${from} ${type}`);
    return Array.from(groups.values(), (messages) => {
      const verb = messages.length === 1 ? "is" : "are";
      return `${nameUndelivered(messages, sent)} ${verb} ${outcome}.`;
    });
  });
}

/**
 * Names messages of one sender and type, as in "n1's Vote to n3".
 *
 * @param sent - Everything that the same steps sent. If a similar message among them does arrive, the
 *   name must say so: "1 of n1's 2 Vote messages to n3".
 */
function nameUndelivered(messages: readonly SentMessage[], sent: readonly SentMessage[]): string {
  const { from, type } = messages[0]!;
  const [sender, receivers] = [labelMember(from), nameReceivers(messages)];
  const kinds = new Set(messages.map(messageKindKey));
  const total = sent.filter((message) => kinds.has(messageKindKey(message))).length;

  if (messages.length < total)
    return `${messages.length} of ${sender}'s ${countMessages(total, type)} to ${receivers}`;
  if (messages.length > 1 && messages.length === kinds.size)
    return `${sender}'s ${toPlainLine(type)} messages to ${receivers}`;
  return `${sender}'s ${countMessages(messages.length, type)} to ${receivers}`;
}

const nameReceivers = (messages: readonly SentMessage[]): string =>
  labelMembers(uniq(messages.map(({ to }) => to)));

const countMessages = (count: number, type: string): string =>
  count === 1 ? toPlainLine(type) : `${count} ${toPlainLine(type)} messages`;
