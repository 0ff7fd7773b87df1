/** Describes a timeline in sentences: election events and the routine activity between them. */

import type { Message } from "../../model/raft/message.ts";
import type { TraceStep } from "../schema/documents.ts";
import type { PartialMemberState } from "../logs/history/raft-events.ts";
import type { TimelineEvent, TimelineEventKind, Timeline, TimelineStep } from "./timeline.ts";
import { formatList, pluralize } from "../util/format.ts";

/** One sentence about an inclusive range of steps. Every step belongs to exactly one passage. */
export interface NarratedPassage {
  /** A quiet passage contains nothing that affects the election. */
  readonly kind: "event" | "quiet";
  readonly at: number;
  readonly to: number;
  readonly says: string;
}

/** Splits a timeline into passages. No passage crosses the start of a cycle iteration. */
export function narrate(timeline: Timeline): readonly NarratedPassage[] {
  const { moments, loop } = timeline;
  const iterationStarts = loop === null ? [] : [loop.from, loop.from + loop.lap];
  const starts = [...new Set([0, ...iterationStarts])];
  return starts.flatMap((start, part) => {
    const end = starts[part + 1] ?? moments.length;
    const passages: NarratedPassage[] = [];
    const addQuietPassage = (to: number): void => {
      const last = passages.at(-1);
      const at = last === undefined ? start : last.to + 1;
      const says = summarizeQuietSteps(timeline, at, to);
      if (says === "" && last !== undefined) passages[passages.length - 1] = { ...last, to };
      else if (at <= to)
        passages.push({ kind: "quiet", at, to, says: says || "No election events." });
    };
    for (const { at, to, facts } of groupEvents(
      moments.slice(start, end),
      timeline.tickMs ?? maxLogEffectDelayMs,
    )) {
      addQuietPassage(at - 1);
      const says = facts.length > 0 ? summarizeEvents(facts) : (moments[at]?.says ?? "");
      passages.push({ kind: "event", at, to, says });
    }
    addQuietPassage(end - 1);
    return passages;
  });
}

/** In logs, steps further apart than this are never treated as cause and effect. */
const maxLogEffectDelayMs = 1000;

/** Returns true if the step has a log line or an event. */
export const isNotableStep = ({ lines, facts }: TimelineStep): boolean =>
  lines.length + facts.length > 0;

interface EventGroup {
  readonly at: number;
  to: number;
  endsMs: number;
  readonly facts: TimelineEvent[];
}

function groupEvents(moments: readonly TimelineStep[], pauseMs: number): readonly EventGroup[] {
  const events: EventGroup[] = [];
  for (const moment of moments.filter(isNotableStep)) {
    const { at, facts } = moment;
    const current = events.at(-1);
    const atMs = moment.atMs ?? 0;
    // A message that was delayed by more than a tick starts an event of its own.
    if (
      current === undefined ||
      atMs > current.endsMs + pauseMs ||
      startsNewGroup(facts, current.facts)
    ) {
      events.push({ at, to: at, endsMs: atMs, facts: [...facts] });
    } else {
      current.to = at;
      current.endsMs = atMs;
      current.facts.push(...facts);
    }
  }
  return events;
}

/** Event kinds that always start a new passage. */
const triggerKinds: ReadonlySet<TimelineEventKind> = new Set<TimelineEventKind>([
  "campaign",
  "preCampaign",
  "deposed",
  "lostQuorum",
  "panicked",
  "restarted",
  "asked",
  "crash",
  "cut",
  "heal",
  "peersConnect",
  "pause",
  "resume",
  "starts",
  "stops",
  "read",
]);

/** Returns true if a step's events start a new passage instead of continuing the current one. */
function startsNewGroup(
  [cause]: readonly TimelineEvent[],
  current: readonly TimelineEvent[],
): boolean {
  if (cause === undefined) return false;
  const hasCampaigned = current.some(
    ({ kind, member }) =>
      member === cause.member && (kind === "campaign" || kind === "preCampaign"),
  );
  if (cause.kind === "campaign" && cause.by === "wonPreVotes") return !hasCampaigned;
  return cause.kind === "elected" ? !hasCampaigned : triggerKinds.has(cause.kind);
}

/** Summarizes related events in one sentence that starts with their cause. */
export function summarizeEvents(facts: readonly TimelineEvent[]): string {
  const [cause, ...rest] = facts.filter((fact) => !isSuperseded(fact, facts));
  if (cause === undefined) return "";
  const isCampaign = cause.kind === "campaign" || cause.kind === "preCampaign";
  // The outcome of a member's own campaign belongs in the first clause.
  const outcomes = rest.filter(
    ({ kind, member }) =>
      isCampaign && member === cause.member && (kind === "campaign" || kind === "elected"),
  );
  const others = rest.filter((fact) => !outcomes.includes(fact) && !isImplied(fact, facts));
  const first = describeEvent(cause, [cause.member]) + describeOutcomes(outcomes);
  return `${[...new Set([first, ...mergeClauses(others)])].join("; ")}.`;
}

/** Detects a membership change that a later one by the same member supersedes. */
const isSuperseded = (fact: TimelineEvent, facts: readonly TimelineEvent[]): boolean =>
  fact.kind === "reconfigured" &&
  facts.findLast(({ kind, member }) => kind === fact.kind && member === fact.member) !== fact;

/** Detects votes and followers that the clause about an election already covers. */
function isImplied(fact: TimelineEvent, facts: readonly TimelineEvent[]): boolean {
  const elected = facts.filter(({ kind }) => kind === "elected").map(({ member }) => member);
  return (
    (fact.kind === "granted" && elected.includes(fact.candidate)) ||
    (fact.kind === "follows" && fact.lead !== null && elected.includes(fact.lead))
  );
}

const describeOutcomes = (outcomes: readonly TimelineEvent[]): string =>
  outcomes
    .map((fact, i) => {
      if (fact.kind === "elected") return ` and becomes leader${describeVoters(fact.voters)}`;
      const and = i === outcomes.length - 1 ? " and" : ",";
      return fact.kind === "campaign"
        ? `, wins them${and} starts an election at term ${fact.term}`
        : "";
    })
    .join("");

function describeVoters(voters: readonly string[] | null): string {
  if (voters === null) return "";
  if (voters.length === 0) return " with its own vote alone";
  const [first] = voters;
  return voters.length === 1 ? ` with ${first}'s vote` : ` with the votes of ${formatList(voters)}`;
}

/** Returns one clause per event, merging identical responses from several members. */
function mergeClauses(facts: readonly TimelineEvent[]): readonly string[] {
  const groups = new Map<string, { readonly fact: TimelineEvent; readonly members: Set<string> }>();
  for (const fact of facts) {
    const isResponse = "candidate" in fact || fact.kind === "follows";
    const key = JSON.stringify(isResponse ? { ...fact, member: "" } : fact);
    const group = groups.get(key) ?? { fact, members: new Set() };
    group.members.add(fact.member);
    groups.set(key, group);
  }
  return [...groups.values()].map(({ fact, members }) => describeEvent(fact, [...members]));
}

/** Describes an event with `members` as the grammatical subject. */
function describeEvent(fact: TimelineEvent, members: readonly string[]): string {
  const subject = formatList(members);
  const s = members.length === 1 ? "s" : "";
  if ("candidate" in fact) return `${subject} ${describeVoteResponse(fact, members.length === 1)}`;
  switch (fact.kind) {
    case "campaign":
      return `${subject} ${campaignPhrases[fact.by]} election at term ${fact.term}`;
    case "preCampaign":
      return `${subject} requests pre-votes for term ${fact.term}`;
    case "elected":
      return `${subject} becomes leader at term ${fact.term}${describeVoters(fact.voters)}`;
    case "gaveUp":
      return `${subject} loses the election at term ${fact.term}`;
    case "deposed":
      return `${subject} steps down as leader of term ${fact.term}${describeStepDownCause(fact)}`;
    case "lostQuorum":
      return `${subject} steps down as leader of term ${fact.term}, because CheckQuorum failed`;
    case "follows":
      return fact.lead === null
        ? `${subject} ${members.length === 1 ? "has" : "have"} no leader at term ${fact.term}`
        : `${subject} follow${s} ${fact.lead} at term ${fact.term}`;
    case "falseLead":
      return `${subject} wrongly treats ${fact.lead} as leader of term ${fact.term}`;
    case "asked":
      return `${subject} is asked to transfer its leadership to ${fact.to}`;
    case "reconfigured":
      return `${subject} applies a membership change: ${describeMembership(fact)}`;
    case "panicked":
      return `${subject} panics: ${fact.text}`;
    case "restarted":
      return `${subject} restarts${fact.advance === 0 ? "" : `, ${describeTickAdvance(fact.advance)}`}`;
    case "violated":
      return `${fact.property} is violated`;
    case "cut":
    case "heal":
      return `${subject} ${describeLinkChange(fact)}`;
    case "crash":
    case "pause":
    case "resume":
    case "peersConnect":
      return `${subject} ${faultPhrases[fact.kind]}`;
    case "note":
    case "read":
    case "starts":
    case "stops":
      return `${subject} ${fact.says}`;
  }
}

function describeMembership({
  voters,
  learners,
}: Extract<TimelineEvent, { readonly kind: "reconfigured" }>): string {
  return `voters ${voters.join(", ")}${learners.length === 0 ? "" : `; learners ${learners.join(", ")}`}`;
}

const campaignPhrases = {
  timeout: "starts a new",
  wonPreVotes: "wins its pre-votes and starts an",
  transfer: "receives MsgTimeoutNow and starts an",
} as const;

function describeLinkChange({
  kind,
  to,
}: Extract<TimelineEvent, { readonly kind: "cut" | "heal" }>): string {
  if (to === null) return kind === "cut" ? "is partitioned" : "is reconnected";
  return `${kind === "cut" ? "loses" : "regains"} its link to ${to}`;
}

const faultPhrases = {
  crash: "crashes",
  pause: "is paused",
  resume: "resumes",
  peersConnect: "connects to its peers, so its server begins to advance its election timer",
} as const;

const describeTickAdvance = (ticks: number): string =>
  `and its server advances its election timer by ${pluralize(ticks, "tick")}`;

function describeStepDownCause({
  by,
  term,
  newTerm,
}: Extract<TimelineEvent, { readonly kind: "deposed" }>): string {
  if (by !== null) return `, because of ${by.from}'s ${by.type} of term ${newTerm}`;
  return newTerm === term ? "" : `: the term is now ${newTerm}`;
}

type VoteResponse = Extract<TimelineEvent, { readonly candidate: string }>;

function describeVoteResponse(
  { kind, candidate, term, isBehind, isPreVote }: VoteResponse,
  isSingular: boolean,
): string {
  const s = isSingular ? "s" : "";
  const request = `${candidate}'s ${isPreVote ? "pre-vote" : "vote"} request${term === null ? "" : ` for term ${term}`}`;
  switch (kind) {
    case "granted":
      return `grant${s} ${request}`;
    case "rejected":
      return `reject${s} ${request}${isBehind ? `, because ${candidate}'s log is behind` : ""}`;
    case "heldLease":
      return `ignore${s} ${request}, because ${isSingular ? "its lease has" : "their leases have"} not expired`;
    case "wasAhead":
      return `ignore${s} ${request}, because ${isSingular ? "its" : "their"} own term is higher`;
  }
}

/** Describes the action of a trace step, given the state of its member after the step. */
export function describeAction(
  { action, member, sent }: TraceStep,
  state: PartialMemberState,
  nameOf: (node: number) => string,
): string {
  if (action.kind === "propose") return `${member} receives a proposal`;
  if (action.kind === "pause") return `${member} is paused and misses a tick`;
  if (!("message" in action)) {
    const what = action.kind === "tick" ? "ticks" : "is advanced by one tick";
    if (state.role === "leader") return `${member} ${what} and sends heartbeats`;
    return `${member} ${what} (election timer: ${state.electionElapsed ?? 0})`;
  }
  const { type, from, term } = action.message;
  const message = `${nameOf(from)}'s ${type}${term === 0 ? "" : ` of term ${term}`}`;
  if (action.kind === "lose") return `${message} to ${member} is lost`;
  const copy = action.kind === "duplicate" ? ", and a duplicate stays in flight" : "";
  if (!isFromStaleLeader(action.message, state)) return `${message} reaches ${member}${copy}`;
  return sent.length > 0
    ? `${member} responds to ${message} with its own term ${state.term}${copy}`
    : `${member} ignores ${message}${copy}`;
}

/** Detects a message from a stale leader. The response deposes that leader but is not logged. */
const isFromStaleLeader = (
  { type, term }: Pick<Message, "type" | "term">,
  state: PartialMemberState,
): boolean => (type === "MsgApp" || type === "MsgHeartbeat") && term < (state.term ?? 0);

/** Summarizes routine steps, as in "3 ticks pass; 4 heartbeats arrive.", or returns "". */
export function summarizeQuietSteps({ moments }: Timeline, at: number, to: number): string {
  const quiet = moments.slice(at, to + 1).filter((moment) => !isNotableStep(moment));
  const arrived: string[] = [];
  const others: string[] = [];
  for (const { step, member, after, says } of quiet) {
    const action = step?.action;
    if (action === undefined || timerActionKinds.has(action.kind)) continue;
    if (action.kind === "deliver" && !isFromStaleLeader(action.message, after.get(member) ?? {})) {
      const { type, reject } = action.message;
      arrived.push(reject ? "rejection" : (messageNouns[type] ?? type));
    } else others.push(says.slice(0, -1));
  }
  const arrivals = [...new Set(arrived)].map((noun) =>
    pluralize(arrived.filter((other) => other === noun).length, noun),
  );
  const commits = [...(quiet.at(-1)?.after ?? [])].flatMap(([name, { commit }]) =>
    commit === quiet[0]?.before.get(name)?.commit ? [] : [`${name} has committed up to ${commit}`],
  );
  const clauses = [
    ...describeTicks(quiet, moments),
    ...(arrivals.length === 0
      ? []
      : [`${formatList(arrivals)} arrive${arrived.length === 1 ? "s" : ""}`]),
    ...new Set(others),
    ...commits,
  ];
  return clauses.length === 0 ? "" : `${clauses.join("; ")}.`;
}

const timerActionKinds = new Set<TraceStep["action"]["kind"]>(["tick", "advance", "pause"]);

const messageNouns: Readonly<Record<string, string>> = {
  MsgHeartbeat: "heartbeat",
  MsgHeartbeatResp: "heartbeat response",
  MsgApp: "append",
  MsgAppResp: "append response",
  MsgVoteResp: "vote",
  MsgPreVoteResp: "pre-vote",
};

/** Counts ticks for the whole cluster if its clocks advance together, and otherwise per member. */
function describeTicks(
  quiet: readonly TimelineStep[],
  all: readonly TimelineStep[],
): readonly string[] {
  const ticks = quiet.filter(({ step }) => step?.action.kind === "tick");
  const up = [...(ticks.at(-1)?.after ?? [])].flatMap(([name, fields]) =>
    fields.up === true ? [name] : [],
  );
  const counts = up.map((name) => ticks.filter(({ member }) => member === name).length);
  if (Math.max(...counts) - Math.min(...counts) <= 1) {
    const passed = ticks.reduce((sum, { at, tick }) => sum + tick - (all[at - 1]?.tick ?? 0), 0);
    return passed === 0 ? [] : [`${pluralize(passed, "tick")} pass${passed === 1 ? "es" : ""}`];
  }
  return [...new Set(counts)].flatMap((count) => {
    const names = up.filter((_, i) => counts[i] === count);
    const repetitions = count === 1 ? "" : ` ${count} times`;
    return count === 0
      ? []
      : [`${formatList(names)} tick${names.length === 1 ? "s" : ""}${repetitions}`];
  });
}
