/** An outage in detail: what happened step by step, how long it took, and why. */

import type { ViolationEvidence } from "../history/invariants.ts";
import type { HistoryLine } from "../history/history.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import { formatTimestamp } from "../history/timestamps.ts";
import { filterByKind } from "../history/member-summary.ts";
import type { LoggedElectionEvent, LogAnalysis } from "../history/member-summary.ts";
import { formatDuration, summarizeEvents, pluralize } from "../../timeline/narrate.ts";
import { buildLoggedRun } from "../../timeline/from-logs.ts";
import type { Situation } from "./advice.ts";
import { causeSays, leaderlessIn } from "./summary.ts";
import { beganWith } from "./cause.ts";
import type { FoundCause } from "./cause.ts";
import type { Trouble } from "./diagnosis.ts";
import type {
  Cause,
  ExplainedEpisode,
  ExplainedSettings,
  TimelineEntry,
} from "../../schema/explanation.ts";
import { electionMsOf } from "./outages.ts";
import type { Outage } from "./outages.ts";
import { remediesOf } from "./what-if.ts";
import type { AskModel } from "./what-if.ts";

/** An outage, with the events in it. */
interface Episode {
  readonly kind: ExplainedEpisode["kind"];
  readonly outage: Outage;
  readonly causes: readonly FoundCause[];
  readonly began: Beginning;
  readonly moments: readonly HistoryEvent[];
  readonly facts: readonly LoggedElectionEvent[];
}

interface Beginning {
  readonly what: ExplainedEpisode["began"]["what"];
  /** The member that it is about. */
  readonly member: string;
  readonly moment: HistoryEvent;
}

export function episodesOf(
  situation: Situation,
  settings: ExplainedSettings,
  ask: AskModel | null,
): readonly ExplainedEpisode[] {
  return situation.outages.map((trouble, at) => {
    const episode = episodeOf(trouble, situation);
    const { kind, causes, began } = episode;
    const { moment, member, what } = began;
    const name = situation.namesOf([member]);
    const stable = stableIn(episode, situation);
    const times = timesOf(episode, stable !== null, situation.story);
    const outageMs = trouble.outage.isAlone
      ? null
      : (leaderlessIn(trouble, situation)?.durationMs ?? null);
    const asked = { situation, settings, tookMs: outageMs, ask };
    return {
      number: at + 1,
      kind,
      message: summaryOf(episode, stable, outageMs, situation),
      began: {
        what,
        member: name,
        message: beginnings[what](name),
        ...moment.line.place,
        timestamp: formatTimestamp(moment.line.timestamp),
      },
      ...factsOf(episode, situation),
      stable:
        stable === null ? null : { leader: situation.namesOf([stable.member]), term: stable.term },
      outageMs,
      ...times,
      timeline: timelineOf(episode, situation.story),
      causes: causes.map((cause) => causeOf(cause, situation)),
      remedies: kind === "isolation" ? [] : remediesOf(causes, asked),
    };
  });
}

const beginnings: Readonly<Record<Beginning["what"], (name: string) => string>> = {
  start: (name) => `${name} starts`,
  return: (name) => `${name} is back`,
  leaderLost: (name) => `the leader ${name} is lost`,
  transfer: (name) => `${name} transfers its leadership`,
  isolation: (name) => `${name} campaigns, and nobody hears it`,
  election: (name) => `${name} no longer hears a leader and campaigns`,
  unknown: (name) => `${name} has no leader`,
};

function episodeOf(
  { outage, causes }: Trouble & { readonly outage: Outage },
  situation: Situation,
): Episode {
  const { story, outages } = situation;
  const { isAlone, gaps, from, to } = outage;
  const [{ member, campaigns }] = gaps;
  const isIsolation = isAlone && outage.begins === "loss" && campaigns.length > 0;
  const began = isIsolation
    ? ({ what: "isolation", member, moment: from } as const)
    : beginningOf(outage, causes[0], situation);
  const first = Math.min(began.moment.position, from.position);
  const over = to?.position ?? Infinity;
  // Messages that the network delivered late still belong to this episode.
  const next = outages.find(({ from: { position } }) => position > Math.max(first, over));
  // A member that is cut off meanwhile has its own episode.
  const away = outages.filter((other) => other.outage !== outage && other.outage.isAlone);
  const isOther = ({ position, member: { id } }: HistoryEvent): boolean =>
    isIsolation
      ? id !== member
      : away.some(
          (one) =>
            one.outage.gaps[0].member === id &&
            one.from.position <= position &&
            position < (one.to?.position ?? Infinity),
        );
  const isWithin = (moment: HistoryEvent, last: number): boolean =>
    first <= moment.position && moment.position <= last && !isOther(moment);
  const end = isIsolation ? over : (next?.from.position ?? Infinity) - 1;
  const facts = story.facts.filter(
    ({ kind, moment }) => lengthens.has(kind) && isWithin(moment, end),
  );
  const last = Math.max(over, facts.at(-1)?.moment.position ?? 0);
  const moments = story.moments.all.filter((moment) => isWithin(moment, last));
  return { kind: isIsolation ? "isolation" : "disturbance", outage, causes, began, moments, facts };
}

/** An episode lasts as long as these happen. */
const lengthens: ReadonlySet<LoggedElectionEvent["kind"]> = new Set([
  "campaign",
  "preCampaign",
  "elected",
  "deposed",
  "lostQuorum",
  "heldLease",
  "falseLead",
]);

function beginningOf(outage: Outage, cause: FoundCause, { history }: Situation): Beginning {
  const { begins, from, lost, gaps } = outage;
  const [{ member, campaigns }] = gaps;
  if (begins !== "loss") return { what: begins, member, moment: from };
  const [culprit = member] = cause.members;
  if (cause.kind === "plannedTransfer") return { what: "transfer", member: culprit, moment: from };
  if (cause.kind === "rejoinerWithHigherTerm")
    return { what: "return", member: culprit, moment: from };
  const moment = beganWith(cause, from, electionMsOf(history));
  if (lost !== null) return { what: "leaderLost", member: lost, moment };
  return { what: campaigns.length > 0 ? "election" : "unknown", member, moment };
}

type Election = LoggedElectionEvent & { readonly kind: "elected" };

/** The leader at the end; null: the logs end before, or do not show it. */
function stableIn({ outage }: Episode, { story }: Situation): Election | null {
  const { to, isAlone } = outage;
  if (to === null && !isAlone) return null;
  const elections = filterByKind("elected", story.facts).filter(
    ({ moment }) => moment.position <= (to?.position ?? Infinity),
  );
  return elections.toSorted((one, other) => other.term - one.term)[0] ?? null;
}

const round = (ms: number): number => Math.round(ms * 1000) / 1000;

type Facts = Pick<
  ExplainedEpisode,
  | "campaigns"
  | "preCampaigns"
  | "elections"
  | "stepDowns"
  | "quorumLosses"
  | "votesIgnoredByLease"
  | "falseLeads"
>;

function factsOf({ facts, began }: Episode, { namesOf }: Situation): Facts {
  const nameOf = (id: string): string => namesOf([id]);
  const startMs = began.moment.ms;
  const at = ({
    member,
    term,
    moment: { ms, line },
  }: LoggedElectionEvent & { readonly term: number }) => ({
    member: nameOf(member),
    term,
    ...line.place,
    atMs: ms === null || startMs === null ? null : round(ms - startMs),
  });
  const campaigns = (kind: "campaign" | "preCampaign") =>
    filterByKind(kind, facts).map(
      (fact) => ({ ...at(fact), why: fact.by === "transfer" ? fact.by : "timeout" }) as const,
    );
  return {
    campaigns: campaigns("campaign"),
    preCampaigns: campaigns("preCampaign"),
    elections: filterByKind("elected", facts).map(at),
    stepDowns: filterByKind("deposed", facts).map((fact) => ({
      ...at(fact),
      newTerm: fact.newTerm,
      cause: fact.by && { message: fact.by.type, from: nameOf(fact.by.from) },
    })),
    quorumLosses: filterByKind("lostQuorum", facts).map(at),
    votesIgnoredByLease: filterByKind("heldLease", facts).length,
    falseLeads: filterByKind("falseLead", facts).map((fact) => ({
      ...at(fact),
      lead: nameOf(fact.lead),
    })),
  };
}

function summaryOf(
  { kind, facts, began, causes }: Episode,
  stable: Election | null,
  tookMs: number | null,
  { namesOf }: Situation,
): string {
  const leader = stable === null ? "the others" : namesOf([stable.member]);
  if (kind === "isolation")
    return `${namesOf([began.member])} was alone and campaigned; ${leader} did not notice.`;
  const campaigns = filterByKind("campaign", facts).length;
  const elections = filterByKind("elected", facts).length;
  const stepDowns = filterByKind("deposed", facts).length;
  const work = `${pluralize(campaigns, "campaign")}, ${pluralize(elections, "election")}, ${pluralize(stepDowns, "step-down")}`;
  if (stable === null) return `${work}; no leader stays to the end of these logs.`;
  const who = `${leader} (term ${stable.term})`;
  if (elections === 0) {
    return campaigns + stepDowns === 0 ? `${who} stayed leader.` : `${work}; ${who} leads.`;
  }
  const time = tookMs === null ? "" : ` after ${formatDuration(tookMs)}`;
  const isFirst = causes[0]?.kind === "bootstrap";
  return `${work}; ${isFirst ? "the first stable leader is" : "stable with"} ${who}${time}.`;
}

type Times = Pick<ExplainedEpisode, "timeToStableMs" | "timeToStableUncertaintyMs">;

/** A process, or a link, has existed for some tens of milliseconds when the first line about it is logged. */
const beforeFirstLineMs = 100;

function timesOf({ facts, began }: Episode, isStable: boolean, story: LogAnalysis): Times {
  const { moment: first, what } = began;
  const last = filterByKind("elected", facts).at(-1)?.moment;
  if (isStable && last === undefined) return { timeToStableMs: 0, timeToStableUncertaintyMs: 0 };
  if (!isStable || last?.ms == null || first.ms === null)
    return { timeToStableMs: null, timeToStableUncertaintyMs: null };
  const halfOf = ({ timestamp }: HistoryLine): number => (timestamp?.resolutionMs ?? 0) / 2;
  const isStart = what === "start" || what === "return";
  const stampsMs = halfOf(first.line) + halfOf(last.line) + clocksApart(first, last, story);
  return {
    timeToStableMs: round(Math.max(0, last.ms - first.ms)),
    timeToStableUncertaintyMs: round(stampsMs + (isStart ? beforeFirstLineMs : 0)),
  };
}

function clocksApart(one: HistoryEvent, other: HistoryEvent, { moments }: LogAnalysis): number {
  if (one.member === other.member) return 0;
  const { differences } = moments.clocks;
  return [one, other].reduce((sum, { member }) => {
    const known = differences.find((difference) => difference.member === member.id);
    return sum + (known?.shown === "apart" ? (known.uncertaintyMs ?? 0) : 0);
  }, 0);
}

function timelineOf({ began, moments }: Episode, story: LogAnalysis): readonly TimelineEntry[] {
  const startMs = began.moment.ms;
  return buildLoggedRun(story, moments).steps.flatMap(({ member, atMs, facts, lines: [first] }) => {
    if (facts.length === 0 || first === undefined) return [];
    const { file, line, timestamp } = first.place;
    return [
      {
        atMs: atMs === null || startMs === null ? null : round(atMs - startMs),
        timestamp: timestamp,
        member,
        file,
        line,
        // The member's name stands before this.
        message: summarizeEvents(facts).slice(member.length + 1, -1),
      },
    ];
  });
}

const causeOf = (cause: FoundCause, situation: Situation): Cause => ({
  kind: cause.kind,
  message: causeSays(cause, situation),
  evidence: cause.lines.slice(0, linesMax).map((moment) => evidenceOf(moment, situation)),
});

const linesMax = 12;

function evidenceOf(moment: HistoryEvent, { story, namesOf }: Situation): ViolationEvidence {
  const { member, line } = moment;
  const lead = story.facts.find((fact) => fact.kind === "falseLead" && fact.moment === moment);
  const message =
    lead?.kind === "falseLead"
      ? `${member.name} follows ${namesOf([lead.lead])} at term ${lead.term}, though nobody elected it`
      : line.text.slice(0, 300);
  return { message, member: member.name, file: line.place.file, line: line.place.line };
}
