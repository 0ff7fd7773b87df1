/** Describes a timeline in sentences: election events and the routine activity between them. */

import type { Message } from "../../model/raft/message.ts";
import type { TraceStep } from "../formats/document.ts";
import type { Fields } from "../history/life.ts";
import type { Fact, FactKind, Story, StoryMoment } from "./story.ts";

/** One sentence about an inclusive range of steps. Every step belongs to exactly one passage. */
export interface Passage {
  /** A quiet passage contains nothing that affects the election. */
  readonly kind: "event" | "quiet";
  readonly at: number;
  readonly to: number;
  readonly says: string;
}

/** Splits a timeline into passages. No passage crosses the start of a cycle iteration. */
export function narrate(story: Story): readonly Passage[] {
  const { moments, loop } = story;
  const loopIterations = loop === null ? [] : [loop.from, loop.from + loop.lap];
  const starts = [...new Set([0, ...loopIterations])];
  return starts.flatMap((start, part) => {
    const end = starts[part + 1] ?? moments.length;
    const told: Passage[] = [];
    const quiet = (to: number): void => {
      const last = told.at(-1);
      const at = last === undefined ? start : last.to + 1;
      const says = quietText(story, at, to);
      if (says === "" && last !== undefined) told[told.length - 1] = { ...last, to };
      else if (at <= to) told.push({ kind: "quiet", at, to, says: says || "No election events." });
    };
    for (const { at, to, facts } of eventsIn(
      moments.slice(start, end),
      story.tickMs ?? logPauseMs,
    )) {
      quiet(at - 1);
      const says = facts.length > 0 ? headline(facts) : (moments[at]?.says ?? "");
      told.push({ kind: "event", at, to, says });
    }
    quiet(end - 1);
    return told;
  });
}

/** In logs, steps further apart than this are never treated as cause and effect. */
const logPauseMs = 1000;

/** Returns true if the step has a log line or an event. */
export const isTold = ({ lines, facts }: StoryMoment): boolean => lines.length + facts.length > 0;

interface Event {
  readonly at: number;
  to: number;
  endsMs: number;
  readonly facts: Fact[];
}

function eventsIn(moments: readonly StoryMoment[], pauseMs: number): readonly Event[] {
  const events: Event[] = [];
  for (const moment of moments.filter(isTold)) {
    const { at, facts } = moment;
    const current = events.at(-1);
    const atMs = moment.atMs ?? 0;
    // A message that was delayed by more than a tick starts an event of its own.
    if (current === undefined || atMs > current.endsMs + pauseMs || begins(facts, current.facts)) {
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
const causes: ReadonlySet<FactKind> = new Set<FactKind>([
  "campaign", "preCampaign", "deposed", "lostQuorum", "panicked", "restarted",
  "asked", "crash", "cut", "heal", "peersConnect", "stall", "resume",
  "starts", "stops", "read",
]);

/** Returns true if a step's events start a new passage instead of continuing the current one. */
function begins([cause]: readonly Fact[], current: readonly Fact[]): boolean {
  if (cause === undefined) return false;
  const hasCampaigned = current.some(
    ({ kind, member }) =>
      member === cause.member && (kind === "campaign" || kind === "preCampaign"),
  );
  if (cause.kind === "campaign" && cause.by === "wonPreVotes") return !hasCampaigned;
  return cause.kind === "elected" ? !hasCampaigned : causes.has(cause.kind);
}

/** Summarizes related events in one sentence that starts with their cause. */
export function headline(facts: readonly Fact[]): string {
  const [cause, ...rest] = facts.filter((fact) => !isReplaced(fact, facts));
  if (cause === undefined) return "";
  const isCampaign = cause.kind === "campaign" || cause.kind === "preCampaign";
  // The outcome of a member's own campaign belongs in the first clause.
  const outcomes = rest.filter(
    ({ kind, member }) =>
      isCampaign && member === cause.member && (kind === "campaign" || kind === "elected"),
  );
  const others = rest.filter((fact) => !outcomes.includes(fact) && !isImplied(fact, facts));
  const first = clause(cause, [cause.member]) + outcomesText(outcomes);
  return `${[...new Set([first, ...gathered(others)])].join("; ")}.`;
}

/** Detects a membership change that a later one by the same member supersedes. */
const isReplaced = (fact: Fact, facts: readonly Fact[]): boolean =>
  fact.kind === "reconfigured" &&
  facts.findLast(({ kind, member }) => kind === fact.kind && member === fact.member) !== fact;

/** Detects votes and followers that the clause about an election already covers. */
function isImplied(fact: Fact, facts: readonly Fact[]): boolean {
  const elected = facts.filter(({ kind }) => kind === "elected").map(({ member }) => member);
  return (
    (fact.kind === "granted" && elected.includes(fact.candidate)) ||
    (fact.kind === "follows" && fact.lead !== null && elected.includes(fact.lead))
  );
}

const outcomesText = (outcomes: readonly Fact[]): string =>
  outcomes
    .map((fact, at) => {
      if (fact.kind === "elected") return ` and becomes leader${withVotes(fact.voters)}`;
      const and = at === outcomes.length - 1 ? " and" : ",";
      return fact.kind === "campaign"
        ? `, wins them${and} starts an election at term ${fact.term}`
        : "";
    })
    .join("");

function withVotes(voters: readonly string[] | null): string {
  if (voters === null) return "";
  if (voters.length === 0) return " with its own vote alone";
  const [first] = voters;
  return voters.length === 1 ? ` with ${first}'s vote` : ` with the votes of ${listed(voters)}`;
}

/** Returns one clause per event, merging identical responses from several members. */
function gathered(facts: readonly Fact[]): readonly string[] {
  const groups = new Map<string, { readonly fact: Fact; readonly members: Set<string> }>();
  for (const fact of facts) {
    const isAnswer = "candidate" in fact || fact.kind === "follows";
    const key = JSON.stringify(isAnswer ? { ...fact, member: "" } : fact);
    const group = groups.get(key) ?? { fact, members: new Set() };
    group.members.add(fact.member);
    groups.set(key, group);
  }
  return [...groups.values()].map(({ fact, members }) => clause(fact, [...members]));
}

/** Describes an event with `members` as the grammatical subject. */
function clause(fact: Fact, members: readonly string[]): string {
  const who = listed(members);
  const s = members.length === 1 ? "s" : "";
  if ("candidate" in fact) return `${who} ${answerText(fact, members.length === 1)}`;
  switch (fact.kind) {
    case "campaign":
      return `${who} ${beginnings[fact.by]} election at term ${fact.term}`;
    case "preCampaign":
      return `${who} requests pre-votes for term ${fact.term}`;
    case "elected":
      return `${who} becomes leader at term ${fact.term}${withVotes(fact.voters)}`;
    case "gaveUp":
      return `${who} loses the election at term ${fact.term}`;
    case "deposed":
      return `${who} steps down as leader of term ${fact.term}${depositionText(fact)}`;
    case "lostQuorum":
      return `${who} steps down as leader of term ${fact.term}, because CheckQuorum failed`;
    case "follows":
      return fact.lead === null
        ? `${who} ${members.length === 1 ? "has" : "have"} no leader at term ${fact.term}`
        : `${who} follow${s} ${fact.lead} at term ${fact.term}`;
    case "falseLead":
      return `${who} wrongly treats ${fact.lead} as leader of term ${fact.term}`;
    case "asked":
      return `${who} is asked to transfer its leadership to ${fact.to}`;
    case "reconfigured":
      return `${who} applies a membership change: ${membersText(fact)}`;
    case "panicked":
      return `${who} panics: ${fact.text}`;
    case "restarted":
      return `${who} restarts${fact.advance === 0 ? "" : `, ${advanced(fact.advance)}`}`;
    case "violated":
      return `${fact.property} is violated`;
    case "cut":
    case "heal":
      return `${who} ${linkText(fact)}`;
    case "crash":
    case "stall":
    case "resume":
    case "peersConnect":
      return `${who} ${happens[fact.kind]}`;
    case "note":
    case "read":
    case "starts":
    case "stops":
      return `${who} ${fact.says}`;
  }
}

function membersText({ voters, learners }: Extract<Fact, { readonly kind: "reconfigured" }>): string {
  return `voters ${voters.join(", ")}${learners.length === 0 ? "" : `; learners ${learners.join(", ")}`}`;
}

const beginnings = {
  timeout: "starts a new",
  wonPreVotes: "wins its pre-votes and starts an",
  transfer: "receives MsgTimeoutNow and starts an",
} as const;

function linkText({ kind, to }: Extract<Fact, { readonly kind: "cut" | "heal" }>): string {
  if (to === null) return kind === "cut" ? "is partitioned" : "is reconnected";
  return `${kind === "cut" ? "loses" : "regains"} its link to ${to}`;
}

const happens = {
  crash: "crashes",
  stall: "is paused",
  resume: "resumes",
  peersConnect: "connects to its peers, so its server begins to advance its election timer",
} as const;

const advanced = (ticks: number): string =>
  `and its server advances its election timer by ${times(ticks, "tick")}`;

function depositionText({ by, term, newTerm }: Extract<Fact, { readonly kind: "deposed" }>): string {
  if (by !== null) return `, because of ${by.from}'s ${by.type} of term ${newTerm}`;
  return newTerm === term ? "" : `: the term is now ${newTerm}`;
}

type Answer = Extract<Fact, { readonly candidate: string }>;

function answerText({ kind, candidate, term, isBehind, isPreVote }: Answer, isOne: boolean): string {
  const s = isOne ? "s" : "";
  const request = `${candidate}'s ${isPreVote ? "pre-vote" : "vote"} request${term === null ? "" : ` for term ${term}`}`;
  switch (kind) {
    case "granted":
      return `grant${s} ${request}`;
    case "rejected":
      return `reject${s} ${request}${isBehind ? `, because ${candidate}'s log is behind` : ""}`;
    case "heldLease":
      return `ignore${s} ${request}, because ${isOne ? "its lease has" : "their leases have"} not expired`;
    case "wasAhead":
      return `ignore${s} ${request}, because ${isOne ? "its" : "their"} own term is higher`;
  }
}

/** Formats a list as "a, b and c". A long list ends with "and N others". */
export function listed(all: readonly string[]): string {
  const left = all.length - namedMax;
  const names = left < 2 ? all : [...all.slice(0, namedMax), `${left} others`];
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1) ?? ""}`;
}

/** Enough to name every member of a large cluster. */
const namedMax = 9;

/** Formats a count with a regular noun: "1 tick", "3 ticks". */
export const times = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? "" : "s"}`;

/**
 * Formats milliseconds in a suitable unit: "85 ms", "1.4 s", "95 s", "10 min", "12 h", "3 days".
 */
export function duration(ms: number): string {
  if (ms < 100) return `${Math.max(1, Math.round(ms))} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(ms < 20_000 ? 1 : 0)} s`;
  const minutes = ms / 60_000;
  if (minutes < 600) return `${Math.round(minutes)} min`;
  return minutes < 2880 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / 1440)} days`;
}

/** Describes the action of a trace step, given the state of its member after the step. */
export function actionText(
  { action, member, sent }: TraceStep,
  is: Fields,
  nameOf: (node: number) => string,
): string {
  if (action.kind === "propose") return `${member} receives a proposal`;
  if (action.kind === "stall") return `${member} is paused and misses a tick`;
  if (!("message" in action)) {
    const what = action.kind === "tick" ? "ticks" : "is advanced by one tick";
    if (is.role === "leader") return `${member} ${what} and sends heartbeats`;
    return `${member} ${what} (election timer: ${is.electionElapsed ?? 0})`;
  }
  const { type, from, term } = action.message;
  const message = `${nameOf(from)}'s ${type}${term === 0 ? "" : ` of term ${term}`}`;
  if (action.kind === "lose") return `${message} to ${member} is lost`;
  const copy = action.kind === "duplicate" ? ", and a duplicate stays in flight" : "";
  if (!isOfOldLeader(action.message, is)) return `${message} reaches ${member}${copy}`;
  return sent.length > 0
    ? `${member} responds to ${message} with its own term ${is.term}${copy}`
    : `${member} ignores ${message}${copy}`;
}

/** Detects a message from a stale leader. The response deposes that leader but is not logged. */
const isOfOldLeader = ({ type, term }: Pick<Message, "type" | "term">, is: Fields): boolean =>
  (type === "MsgApp" || type === "MsgHeartbeat") && term < (is.term ?? 0);

/** Summarizes routine steps, as in "3 ticks pass; 4 heartbeats arrive.", or returns "". */
export function quietText({ moments }: Story, at: number, to: number): string {
  const quiet = moments.slice(at, to + 1).filter((moment) => !isTold(moment));
  const arrived: string[] = [];
  const others: string[] = [];
  for (const { step, member, after, says } of quiet) {
    const action = step?.action;
    if (action === undefined || /^(?:tick|advance|stall)$/.test(action.kind)) continue;
    if (action.kind === "deliver" && !isOfOldLeader(action.message, after.get(member) ?? {})) {
      const { type, reject } = action.message;
      arrived.push(reject ? "rejection" : (nouns[type] ?? type));
    } else others.push(says.slice(0, -1));
  }
  const arrivals = [...new Set(arrived)].map((noun) =>
    times(arrived.filter((other) => other === noun).length, noun),
  );
  const commits = [...(quiet.at(-1)?.after ?? [])].flatMap(([name, { commit }]) =>
    commit === quiet[0]?.before.get(name)?.commit ? [] : [`${name} has committed up to ${commit}`],
  );
  const told = [
    ...ticksText(quiet, moments),
    ...(arrivals.length === 0
      ? []
      : [`${listed(arrivals)} arrive${arrived.length === 1 ? "s" : ""}`]),
    ...new Set(others),
    ...commits,
  ];
  return told.length === 0 ? "" : `${told.join("; ")}.`;
}

const nouns: Readonly<Record<string, string>> = {
  MsgHeartbeat: "heartbeat",
  MsgHeartbeatResp: "heartbeat response",
  MsgApp: "append",
  MsgAppResp: "append response",
  MsgVoteResp: "vote",
  MsgPreVoteResp: "pre-vote",
};

/** Counts ticks for the whole cluster if its clocks advance together, and otherwise per member. */
function ticksText(quiet: readonly StoryMoment[], all: readonly StoryMoment[]): readonly string[] {
  const ticks = quiet.filter(({ step }) => step?.action.kind === "tick");
  const up = [...(ticks.at(-1)?.after ?? [])].flatMap(([name, fields]) =>
    fields.up === true ? [name] : [],
  );
  const counts = up.map((name) => ticks.filter(({ member }) => member === name).length);
  if (Math.max(...counts) - Math.min(...counts) <= 1) {
    const passed = ticks.reduce((sum, { at, tick }) => sum + tick - (all[at - 1]?.tick ?? 0), 0);
    return passed === 0 ? [] : [`${times(passed, "tick")} pass${passed === 1 ? "es" : ""}`];
  }
  return [...new Set(counts)].flatMap((count) => {
    const names = up.filter((_, at) => counts[at] === count);
    const often = count === 1 ? "" : ` ${count} times`;
    return count === 0 ? [] : [`${listed(names)} tick${names.length === 1 ? "s" : ""}${often}`];
  });
}
