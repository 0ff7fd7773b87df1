/** From a history to its explanation. Pure, except for the model, which is asked only if it is passed in. */

import { findHistoryViolations, historyInvariantDescriptions } from "../history/invariants.ts";
import type { HistoryInvariantName } from "../history/invariants.ts";
import type { ClockOffset } from "../history/causal-order.ts";
import type { LogAnalysis } from "../history/member-summary.ts";
import type { History, MemberHistory, LoggedSettings } from "../history/history.ts";
import type { Situation } from "./advice.ts";
import { answerFor, leaderlessIn, situationOf } from "./summary.ts";
import { diagnose } from "./diagnosis.ts";
import { episodesOf } from "./episode.ts";
import type {
  Answer,
  ExplainedCheck,
  ExplainedClock,
  ExplainedEpisode,
  ExplainedMember,
  ExplainedSettings,
  Explanation,
} from "../../schema/explanation.ts";
import { oldReadsOf } from "./stale-reads.ts";
import { estimateOf, gainOf } from "./what-if.ts";
import type { AskModel } from "./what-if.ts";
import { reignsOf } from "./leadership.ts";

export interface ExplainOptions {
  /** For the short answer: what the advice would gain. */
  readonly askGain?: AskModel | null;
  /** For each episode: its odds, before and after each remedy. */
  readonly ask: AskModel | null;
}

export function explain(history: History, options: ExplainOptions): Explanation {
  // The odds are those of etcd's versions.
  const { ask, askGain = null } = history.product === undefined ? options : { ask: null };
  const diagnosis = diagnose(history);
  const { story } = diagnosis;
  const situation = situationOf(diagnosis);
  const settings = settingsOf(history, story);
  const episodes = episodesOf(situation, settings, ask);
  const answer = answerFor(diagnosis);
  const missing = missingOf(history, episodes, answer);
  return {
    format: "quorate-explanation",
    version: 2,
    answer,
    expectedEffect: gainOf(answer, { situation, settings, tookMs: null, ask: askGain }),
    staleReads: oldReadsOf(history),
    finding: troubleOf(situation),
    leadershipPeriods: reignsOf(situation),
    members: history.members.map(memberOf),
    absent: history.absent.map(({ id, name }) => ({ id, name: name ?? id })),
    clusterSize: history.clusterSize,
    settings,
    episodes,
    clockDifferences: clockDifferences(situation),
    checks: checksOf(history),
    sources: history.sources.map((source) => ({
      file: source.file,
      lines: source.lines,
      raft: source.raft,
      server: source.server,
      noise: source.noise,
      unknown: source.unknownCount,
      formats: source.formats,
      warnings: source.warnings,
    })),
    unparsed: history.sources.flatMap(({ unknown }) => unknown.map((line) => ({ ...line }))),
    complete: missing.length === 0,
    missing,
  };
}

/** Where the reader should look first. */
function troubleOf(situation: Situation): Explanation["finding"] {
  const [worst] = situation.troubles;
  if (worst === undefined) return null;
  const { file, line } = (leaderlessIn(worst, situation)?.from ?? worst.from).line.place;
  const episode = situation.outages.findIndex(({ outage }) => outage === worst.outage) + 1;
  return { file, line, episode: episode === 0 ? null : episode };
}

const memberOf = ({
  name,
  id,
  version,
  versionFrom,
  settings,
  processes,
}: MemberHistory): ExplainedMember => ({
  name,
  id,
  version,
  versionFrom,
  settings,
  processes: processes.map(({ pid, begins, end, first }) => ({ pid, begins, end, ...first })),
});

/** The cluster's settings: those that any member logs. Members should not differ in them. */
function settingsOf({ members }: History, story: LogAnalysis): ExplainedSettings {
  const any = <Value>(pick: (settings: LoggedSettings) => Value | null): Value | null =>
    members.map(({ settings }) => pick(settings)).find((value) => value !== null) ?? null;
  const heartbeatMs = any((settings) => settings.heartbeatMs);
  const electionMs = any((settings) => settings.electionMs);
  const isSaid = heartbeatMs !== null && electionMs !== null;
  return {
    heartbeatMs,
    electionMs,
    electionTick: isSaid ? Math.floor(electionMs / heartbeatMs) : null,
    preVote: any((settings) => settings.preVote),
    tickAdvance: any((settings) => settings.tickAdvance),
    estimated: isSaid ? null : estimateOf(story),
  };
}

function checksOf(history: History): readonly ExplainedCheck[] {
  const violations = findHistoryViolations(history);
  return (Object.entries(historyInvariantDescriptions) as [HistoryInvariantName, string][]).map(
    ([name, message]) => {
      const own = violations.filter(({ check }) => check === name);
      return {
        name,
        description: message,
        holds: own.length === 0,
        violations: own.map(({ message: why, evidence }) => ({ message: why, evidence })),
      };
    },
  );
}

const clockDifferences = ({ story, namesOf }: Situation): readonly ExplainedClock[] =>
  story.moments.clocks.differences.map((difference) => {
    const [member, reference] = [namesOf([difference.member]), namesOf([difference.reference])];
    const { aheadMs, uncertaintyMs, shown } = difference;
    const message = clockSays(difference, member, reference);
    return { member, reference, aheadMs, uncertaintyMs, shown, message };
  });

function clockSays(
  { aheadMs, uncertaintyMs, shown, isContradictory }: ClockOffset,
  own: string,
  other: string,
): string {
  if (shown === "none shown")
    return `No message shows the clocks of ${own} and ${other} to be apart.`;
  if (shown === "unknown")
    return `No message between ${own} and ${other} is in these logs: their clocks are taken to agree.`;
  const ms = Math.round(aheadMs ?? 0);
  const apart = `${Math.abs(ms)} ms ${ms > 0 ? "behind" : "ahead of"} ${other}'s`;
  const contradiction = " No single difference fits all messages: a clock was set in between.";
  return (
    (uncertaintyMs === null
      ? `${own}'s stamps are at least ${apart}.`
      : `${own}'s stamps are about ${apart} (give or take ${Math.round(uncertaintyMs)} ms).`) +
    (isContradictory ? contradiction : "")
  );
}

/** What is not explained, and why. */
function missingOf(
  history: History,
  episodes: readonly ExplainedEpisode[],
  { leader }: Answer,
): readonly string[] {
  const unknown = episodes.flatMap(({ number, causes }) =>
    causes
      .filter(({ kind }) => kind === "unknown")
      .map(({ message }) => `episode ${number}: ${message}`),
  );
  const nothing = episodes.length === 0 && leader.state === "unknown" ? [nothingIn(history)] : [];
  const lost = history.sources.flatMap(({ file, warnings }) =>
    warnings
      .filter((warning) => /stopped before the end|beyond the most/.test(warning))
      .map((warning) => `${file}: ${warning}`),
  );
  const unparsed = history.sources.flatMap(({ file, unknownCount }) =>
    unknownCount > 0 ? [`${file}: ${unknownCount} lines of raft that no template knows`] : [],
  );
  return [...unknown, ...gapsOf(episodes), ...lost, ...unparsed, ...nothing];
}

/** Terms that passed in an episode without a campaign in these logs. */
function gapsOf(episodes: readonly ExplainedEpisode[]): readonly string[] {
  const known = new Set(
    episodes.flatMap((one) => [...one.campaigns, ...one.elections].map(({ term }) => term)),
  );
  return episodes.flatMap(({ number, elections, quorumLosses, stepDowns, campaigns }) => {
    const terms = [...elections, ...quorumLosses, ...stepDowns, ...campaigns].map(
      ({ term }) => term,
    );
    const [first, last] = [Math.min(...terms), Math.max(...terms)];
    if (terms.length === 0 || last - first > termsMax) return [];
    const all = Array.from({ length: last - first }, (_, at) => first + at);
    const gaps = all.filter((term) => term > first && !known.has(term));
    if (gaps.length === 0) return [];
    const many = `${gaps.length} terms from ${gaps[0]} to ${gaps.at(-1)}`;
    const which = gaps.length === 1 ? `term ${gaps[0]}` : many;
    return [`episode ${number}: no campaign of ${which} is in these logs.`];
  });
}

/** So many terms in between belong to another time; nothing is missing. */
const termsMax = 100_000;

function nothingIn({ absent, members }: History): string {
  const others = absent.map(({ id, name }) => name ?? id).join(", ");
  const lines = members.flatMap(({ name, raft }) =>
    raft.slice(0, 2).map(({ text }) => `${name}: "${text.slice(0, 160)}"`),
  );
  return (
    `no start, campaign or election is in these logs, which hold ${lines.join("; ")}. ` +
    `Give more of them${others === "" ? "" : `, and the logs of ${others}`}.`
  );
}
