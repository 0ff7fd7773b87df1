/**
 * Writes the report's section "What happened". An outage can have hundreds of lines that repeat a few
 * patterns, so we summarize each pattern of one member as a phase. A phase that repeats and delays the
 * other members is called a loop:
 *
 *     05:51:09-14  Loop 1: The higher term in mn-1's replies forced 3 leaders to step down. …
 *     05:51:15-20  Loop 2: mn-1 lost 3 elections, in which mn-0 and sn-2 rejected its stale log. …
 *     05:51:22     mn-0 timed out and won term 159 in election round 9.
 *
 * With timestamps in whole seconds, it can be unclear which campaign a rejection belongs to. If a trace
 * of the model matches the logs, we therefore order the facts as that trace does.
 */

import { sortBy, uniqBy } from "es-toolkit";

import type { ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import type { Disruption } from "#checker/analysis/incident/explain/disruption.ts";
import { selectFacts, type Fact, type FactOf } from "#checker/analysis/incident/explain/facts.ts";
import { indexSteps } from "#checker/analysis/incident/explain/match.ts";
import {
  findRefusalReason,
  isStaleCandidateRound,
  listRounds,
  type Round,
} from "#checker/analysis/incident/explain/rounds.ts";
import type { LogLine } from "#checker/analysis/logs/history/history.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatCountWithNoun, formatTimesOccurred } from "#traces/util/format.ts";
import { formatMembers } from "./statement.ts";

export interface Phase {
  readonly text: string;
  /** In chronological order. */
  readonly facts: readonly Fact[];
  /** The lines that show something besides the facts. */
  readonly lines?: readonly LogLine[];
  /** For a loop, its label in a chart, and whether leaders are forced to step down in it. */
  readonly loop?: { readonly label: string; readonly deposes: boolean };
}

export function listPhases(outage: ExplainedOutage, trace: Trace | null): Phase[] {
  const facts = trace === null ? outage.facts : sortByTrace(outage.facts, trace);
  const rounds = listDecidedRounds(facts, outage).filter(
    ({ campaign }) => outage.isClusterWide || outage.members.includes(campaign.member),
  );
  const replies = selectFacts(facts, "deposed").filter(({ isReply }) => isReply);

  const phases = [
    ...[...Map.groupBy(replies, ({ from }) => from).values()].map((own) =>
      describeForcedStepDowns(own, rounds),
    ),
    ...describeFailedRounds(
      rounds.filter((round) => !round.isWon && !belongsToStepDownPhase(round, replies)),
      outage.lastBeyondGap === undefined ? "" : "at least ",
    ),
    ...describeEvents(facts.filter((fact) => fact !== outage.trigger)),
  ];
  const middle = sortBy(phases, [({ facts: [first] }) => facts.indexOf(first!)]);

  const { cause } = outage;
  const opening =
    cause.kind === "disruption" ? [{ text: describeLeadUp(cause), facts: cause.before }] : [];
  return numberLoops([...opening, ...middle, ...describeLastPhase(outage, rounds)]);
}

/** Each member's last round before a gap may have been won in it. */
function listDecidedRounds(facts: readonly Fact[], { lastBeyondGap }: ExplainedOutage): Round[] {
  const rounds = listRounds(facts);
  if (lastBeyondGap === undefined) return rounds;
  const latest = uniqBy(rounds.toReversed(), ({ campaign }) => campaign.member);
  return rounds.filter((round) => round.isWon || !latest.includes(round));
}

/** Sorts the facts that a trace prints by their steps. The other facts keep their places. */
function sortByTrace(facts: readonly Fact[], trace: Trace): Fact[] {
  const findStep = indexSteps(trace);
  const stepOf = ({ source }: Fact) => findStep(source.line.location);
  const printed = facts.filter((fact) => stepOf(fact) !== undefined);
  const sorted = sortBy(printed, [stepOf]);
  return facts.map((fact) => (stepOf(fact) === undefined ? fact : sorted.shift()!));
}

const belongsToStepDownPhase = (round: Round, replies: readonly FactOf<"deposed">[]): boolean =>
  findRefusalReason(round) === "lease" &&
  replies.some(({ from }) => from === round.campaign.member);

function describeLeadUp({ member, before }: Disruption): string {
  const campaigns = selectFacts(before, "campaign", "refused");
  const start = selectFacts(before, "started").at(-1);
  const [first] = campaigns;
  if (first === undefined)
    return start === undefined
      ? `${member} took on the term of another member.`
      : `${member} restarted.`;

  const times = formatTimesOccurred(campaigns.length);
  if (start === undefined) return `${member} campaigned ${times}, which raised its term.`;
  if (start.timeMs < first.timeMs)
    return `${member} restarted and campaigned ${times}, which raised its term.`;
  return `${member} raised its term by campaigning, and restarted.`;
}

/** @param forced step-downs - The step-downs that one member's replies have caused. */
function describeForcedStepDowns(
  stepDowns: readonly FactOf<"deposed">[],
  rounds: readonly Round[],
): Phase {
  const { from, member } = stepDowns[0]!;
  const ignored = rounds
    .filter((round) => round.campaign.member === from && findRefusalReason(round) === "lease")
    .flatMap(listDecisiveRefusals);
  const facts = sortBy([...stepDowns, ...ignored], ["timeMs"]);
  const isBetweenStepDowns = ({ timeMs }: Fact) =>
    stepDowns[0]!.timeMs <= timeMs && timeMs < stepDowns.at(-1)!.timeMs;
  // Ignoring its requests explains the loop: if the voters had adopted its term, its next reply would
  // have been harmless.
  const result = ignored.some(isBetweenStepDowns) ? ", so its term stayed ahead" : "";
  const lease =
    ignored.length === 0
      ? ""
      : ` ${formatMembers(ignored)} ignored its vote requests because of the leader lease${result}.`;

  const lines = stepDowns.flatMap(({ mistake }) => mistake ?? []);

  if (stepDowns.length === 1) {
    const mistake = lines.length === 0 ? "" : ` It mistook ${from} for the new leader.`;
    const text = `The higher term in ${from}'s reply forced ${member} to step down.${mistake}${lease}`;
    return { text, facts, lines };
  }
  const mistaken = lines.length === stepDowns.length ? "Each" : `${lines.length} of them`;
  const mistake = lines.length === 0 ? "" : ` ${mistaken} mistook ${from} for the new leader.`;
  const text = `The higher term in ${from}'s replies forced ${stepDowns.length} leaders to step down.${mistake}${lease}`;
  return {
    text,
    facts,
    lines,
    loop: { label: `${from} forces each new leader to step down`, deposes: true },
  };
}

/** @param bound - Precedes each count, if a gap leaves a round undecided. */
function describeFailedRounds(rounds: readonly Round[], bound: string): Phase[] {
  const keyOf = (round: Round) =>
    `${round.campaign.member} ${round.campaign.kind} ${findRefusalReason(round)}`;
  return [...Map.groupBy(rounds, keyOf).values()].map((alike) => {
    const { member } = alike[0]!.campaign;
    const text = describeFailure(alike, bound);
    const isLoop = alike.length > 1 && alike.every(isStaleCandidateRound);
    const facts = alike.flatMap((round) => [
      round.campaign,
      ...sortBy([...(isLoop ? round.resets : []), ...listDecisiveRefusals(round)], ["timeMs"]),
    ]);
    if (!isLoop) return { text, facts };

    const resets = alike.flatMap((round) => round.resets);
    const timers = new Set(resets.map((reset) => reset.member)).size === 1 ? "timer" : "timers";
    const loop = { label: `${member} loses, and resets timers`, deposes: false };
    return {
      text: `${text} Its campaigns reset the election ${timers} of ${formatMembers(resets)}.`,
      facts,
      loop,
    };
  });
}

const listDecisiveRefusals = (round: Round): Fact[] =>
  round.refusals.filter(({ reason }) => reason === findRefusalReason(round));

/** @param alike - Rounds of one member that have failed for the same reason. */
function describeFailure(alike: readonly Round[], bound: string): string {
  const { member, kind } = alike[0]!.campaign;
  const count =
    bound + formatCountWithNoun(alike.length, kind === "campaign" ? "election" : "pre-vote");
  const voters = formatMembers(alike.flatMap(listDecisiveRefusals));
  switch (findRefusalReason(alike[0]!)) {
    case "staleLog":
      return `${member} lost ${count}, in which ${voters} rejected its stale log.`;
    case "otherVote":
      return `${member} lost ${count}, in which ${voters} had already voted.`;
    case "lease":
      return `${member} started ${count}, which ${voters} ignored because of the leader lease.`;
    case "oldTerm":
      return `${member} started ${count}, which ${voters} ignored because of its lower term.`;
    case undefined: {
      const verb = kind === "campaign" ? "campaigned" : "asked for pre-votes";
      return `${member} ${verb} ${bound}${formatTimesOccurred(alike.length)} without winning.`;
    }
  }
}

const eventPhrases = {
  lostQuorum: "stepped down, because it heard from no quorum",
  stopped: "was stopped",
  failed: "exited with an error",
  started: "started",
};

/** A member that fails again and again gets one phase for all its exits, and one for its starts. */
function describeEvents(facts: readonly Fact[]): Phase[] {
  const events = selectFacts(facts, "lostQuorum", "stopped", "failed", "started");
  const alike = Map.groupBy(events, ({ member, kind }) => `${member} ${eventPhrases[kind]}`);
  return [...alike].map(([text, own]) => ({
    text: own.length === 1 ? `${text}.` : `${text} (${formatTimesOccurred(own.length)}).`,
    facts: own,
  }));
}

function describeLastPhase({ last }: ExplainedOutage, rounds: readonly Round[]): Phase[] {
  if (last.kind === "follows")
    return [
      { text: `${last.member} followed ${last.leader} in term ${last.term}.`, facts: [last] },
    ];
  if (last.kind !== "elected") return [];

  const elections = rounds
    .map(({ campaign }) => campaign)
    .filter(({ kind }) => kind === "campaign");
  const own = elections.findLast(({ member }) => member === last.member);
  const how = own === undefined || own.by === "transfer" ? "won" : "timed out and won";
  const round = elections.length > 1 ? ` in election round ${elections.length}` : "";
  return [{ text: `${last.member} ${how} term ${last.term}${round}.`, facts: [last] }];
}

function numberLoops(phases: readonly Phase[]): Phase[] {
  const loops = phases.filter(({ loop }) => loop !== undefined);
  return phases.map((phase) => {
    if (phase.loop === undefined) return phase;
    const name = `Loop ${loops.indexOf(phase) + 1}`;
    return {
      ...phase,
      text: `${name}: ${phase.text}`,
      loop: { ...phase.loop, label: `${name}: ${phase.loop.label}` },
    };
  });
}
