/**
 * Puts the steps of a run into sentences. Each tells an action, its effects, and the messages that it loses:
 *
 *     member 3 times out, and wins term 2 with member 1; its Vote to 2 is lost
 *     2 gets 8 Append from 3; its 8 Stored to 3 are lost
 */

import { compact, countBy, sumBy, uniq, uniqBy } from "es-toolkit";

import { formatNumberRuns } from "#traces/render/values.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun, formatList, truncate } from "#traces/util/format.ts";
import { listEffects } from "./effects.ts";
import {
  labelMessage,
  stateAfter,
  stateBefore,
  type PlacedStep,
  type SentMessage,
} from "./steps.ts";

type Steps = readonly PlacedStep[];

const maxNoteLength = 70;

/** Tells all that one step does. */
export function describeStep(step: PlacedStep): string {
  const sent = step.sent.filter(({ from }) => from === step.member);
  const sends =
    sent.length > 0 && !isRoutineTimer(step) && `sends ${nameMessages(sent).join(", ")}`;
  const effects = compact([...listEffects([step], false), sends]);
  const origin =
    step.delivered && step.delivered.sendStep >= 0
      ? `step ${step.delivered.sendStep + 1}`
      : undefined;
  return joinClauses(step, describeAction([step], origin), effects) + describeFates([step]);
}

/**
 * Tells one step, or several that are alike, beside the cells of a table.
 *
 * @param origin - Where the message of the first step was sent, such as "event 4".
 */
export function describeAlikeSteps(steps: Steps, origin?: string): string {
  const first = steps[0]!;
  const effects = listEffects(steps, true);
  // A delivery without any other effect must still show what it has caused.
  const replies = steps
    .flatMap(({ sent }) => sent)
    .filter(({ deliveries }) => deliveries.length > 0);
  if (first.op === "deliver" && replies.length > 0 && listEffects(steps, false).length === 0)
    effects.push(`sends ${formatList(listTypes(replies))}`);
  return joinClauses(first, describeAction(steps, origin), effects) + describeFates(steps);
}

/** Tells the steps from a member's timeout to its victory. */
export function describeElection(steps: Steps): string {
  const last = steps.at(-1)!;
  const answers = steps.filter(({ member }) => member === last.member);
  const voters = uniq(answers.flatMap(({ message }) => message?.from ?? [])).sort();
  const { term } = stateAfter(last);
  const prize = term === undefined ? "the election" : `term ${term}`;
  const noun = voters.length === 1 ? "member" : "members";
  const help = voters.length === 0 ? "alone" : `with ${noun} ${formatList(voters.map(String))}`;
  return `${tellTimeout(last)}, and wins ${prize} ${help}${describeFates(steps)}`;
}

/** Counts what happens in steps that change nothing, as in "3 ticks pass; 6 Heartbeat arrive". */
export function describeRoutineSteps(steps: Steps): string {
  const ticks = steps.filter(({ op }) => op === "tick");
  const elapsed = Math.max(0, ...Object.values(countBy(ticks, ({ member }) => member)));
  const arrivals = steps.flatMap(({ message }) => message ?? []);
  const byType = Map.groupBy(arrivals, ({ type }) => toPlainLine(type));
  const counts = [...byType].map(([type, { length }]) => `${length} ${type}`);
  const losses = sumBy(steps, ({ lost }) => lost.length);
  return compact([
    elapsed > 0 && `${formatCountWithNoun(elapsed, "tick")} ${elapsed === 1 ? "passes" : "pass"}`,
    arrivals.length > 0 &&
      `${formatList(counts)} ${arrivals.length === 1 ? "arrives" : "arrive"}, and no state changes`,
    losses > 0 && `${formatCountWithNoun(losses, "message")} ${losses === 1 ? "is" : "are"} lost`,
  ]).join("; ");
}

function joinClauses({ member }: PlacedStep, action: string, effects: readonly string[]): string {
  if (effects.length === 0) return action;
  if (action.startsWith(`${member} `) || action.startsWith(`member ${member} `))
    return `${[action, ...effects.slice(0, -1)].join(", ")}, and ${effects.at(-1)}`;
  if (action.endsWith(` at ${member}`)) return `${action}, which ${formatList(effects)}`;
  return `${action}, and ${member} ${formatList(effects)}`;
}

function describeAction(steps: Steps, origin: string | undefined): string {
  const step = steps[0]!;
  const { op, member, arg, job } = step;
  const times = steps.length === 1 ? "" : ` ${steps.length} times`;
  switch (op) {
    case "deliver":
      return describeDeliveries(steps, origin);
    case "timeout":
    case "tick":
      return describeTimer(steps, times);
    case "propose":
      return `${steps.length === 1 ? "a client writes" : "clients write"} ${formatNumberRuns(steps.map((each) => each.arg))} at ${member}`;
    case "read":
      return `a client reads${times} at ${member}`;
    case "restart":
      return `${member} restarts${times}`;
    case "crash":
      return `${member} crashes and restarts${times}, keeping its unsynced writes`;
    case "tornRestart":
      return `${member} loses power and restarts${times}; only some unsynced writes survive`;
    case "compact":
      return `${member} compacts its log${times}`;
    case "add":
    case "demote":
    case "remove":
      return `${member} is asked${times} to ${op} ${arg}`;
    case "addLearner":
      return `${member} is asked${times} to add ${arg} as a learner`;
    case "transfer":
      return `${member} is asked${times} to hand over to ${arg}`;
    case "stall":
      return `the disk of ${member} stalls${times}`;
    case "sync":
      return `the disk of ${member} completes its writes${times}`;
    case "suspect":
      return `${member} is told${times} that ${arg} is down`;
    case "finish":
    case "fail": {
      const pending = stateBefore(step).jobs?.find(
        (each) => each.cause === job!.cause && each.nth === job!.nth && each.kind === job!.kind,
      );
      const note =
        steps.length === 1 && pending?.note ? ` (${truncate(pending.note, maxNoteLength)})` : "";
      return `a pending ${job!.kind} of ${member}${note} ${op === "fail" ? "fails" : "completes"}${times}`;
    }
    case "disconnect":
      return `the connection between ${member} and ${arg} breaks${times}`;
  }
}

function describeDeliveries(steps: Steps, origin: string | undefined): string {
  const { member, message, arrival } = steps[0]!;
  const { type, from, note } = message!;
  const details =
    steps.length > 1
      ? compact([arrival])
      : compact([
          arrival && origin ? `${arrival}, from ${origin}` : arrival,
          note && truncate(note, maxNoteLength),
        ]);
  const text = `${member} gets ${countMessages(steps.length, type)} from ${from}`;
  return details.length === 0 ? text : `${text} (${details.join("; ")})`;
}

export const isTimer = ({ op }: PlacedStep): boolean => op === "timeout" || op === "tick";

/** A leader's timer sends heartbeats. A follower's may send its leader a late answer. */
function isRoutineTimer(step: PlacedStep): boolean {
  if (!isTimer(step)) return false;
  const [before, after] = [stateBefore(step), stateAfter(step)];
  const campaigns = after.leader || after.candidate || after.term !== before.term;
  const answers = step.sent.length > 0 && step.sent.every(({ to }) => step.before.get(to)?.leader);
  return before.leader || (answers && !campaigns);
}

/** A bare "3 times out" would read as a count. */
const tellTimeout = ({ member }: PlacedStep): string => `member ${member} times out`;

function describeTimer(steps: Steps, times: string): string {
  const step = steps[0]!;
  const { op, member, sent } = step;
  if (isRoutineTimer(step) && sent.length > 0)
    return `${member} sends ${formatList(listTypes(sent))}${times}`;
  if (isRoutineTimer(step) && op === "timeout") return `${member} waits`;
  const becomesCandidate = stateAfter(step).candidate && !stateBefore(step).candidate;
  if (sent.length > 0 || op === "timeout" || becomesCandidate) return tellTimeout(step) + times;
  // The earlier ticks of a recovery have no row.
  if (step.isRecovery) return `time passes at ${member}`;
  return `${member} waits for ${formatCountWithNoun(
    sumBy(steps, ({ arg }) => arg),
    "tick",
  )}`;
}

/** Returns clauses such as "; its Append to 2, 3 is lost", or "". */
function describeFates(steps: Steps): string {
  const { op, member } = steps.at(-1)!;
  const subject = op === "disconnect" ? null : member;
  const sent = steps.flatMap((step) => step.sent);
  const clauses = (["lost", "delayed"] as const).map((fate) => {
    const messages = steps.flatMap((step) => step[fate]);
    if (messages.length === 0) return "";
    const owned = [...Map.groupBy(messages, ({ from }) => from)].map(([from, own]) => {
      const owner = from === subject ? "its" : `${from}'s`;
      return `${owner} ${nameMessages(own, sent).join(" and ")}`;
    });
    const isOneBroadcast =
      uniqBy(messages, ({ from, type }) => `${from} ${type}`).length === 1 &&
      uniqBy(messages, ({ to }) => to).length === messages.length;
    return `; ${owned.join(" and ")} ${isOneBroadcast ? "is" : "are"} ${fate}`;
  });
  return clauses.join("");
}

/**
 * Names the messages of one sender, as in "Vote to 2, 3" and "8 Stored to 1".
 *
 * @param sent - All that was sent with them. If only some of a kind are meant, those are "Append (1 of 2) to 3".
 */
function nameMessages(messages: readonly SentMessage[], sent = messages): string[] {
  const totals = countBy(sent, labelMessage);
  const perLink = [...Map.groupBy(messages, labelMessage).values()];
  const alike = Map.groupBy(perLink, (same) => {
    const { type } = same[0]!;
    const total = totals[labelMessage(same[0]!)] ?? 0;
    if (same.length >= total) return countMessages(same.length, type);
    return `${toPlainLine(type)} (${same.length} of ${total})`;
  });
  return [...alike].map(([name, links]) => {
    const each = links.length > 1 && links[0]!.length > 1 ? "each of " : "";
    return `${name} to ${each}${links
      .map((same) => same[0]!.to)
      .sort()
      .join(", ")}`;
  });
}

const countMessages = (count: number, type: string): string =>
  count === 1 ? toPlainLine(type) : `${count} ${toPlainLine(type)}`;

const listTypes = (messages: readonly SentMessage[]): string[] =>
  uniq(messages.map(({ type }) => toPlainLine(type)));
