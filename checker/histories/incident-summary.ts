/**
 * Summarizes the analysis of the etcd 3.1.4 outage (etcd#9464) for the terminal and the HTML
 * report.
 */

import { sumBy } from "es-toolkit";

import type { PropertyResult, Trace } from "../../traces/format/documents.ts";
import { formatTimeOfDay } from "../../traces/logs/history/timestamps.ts";
import { getNumericLogField, getStringLogField } from "./expected-lines.ts";
import type { LogLineToReproduce } from "./expected-lines.ts";
import type {
  IncidentReport,
  IncidentReportTrace,
  VerdictCellData,
  VerdictTableData,
} from "../../traces/render/html/incident-report.tsx";
import { safetyProperties } from "../properties/properties.ts";
import { formatCommandHint } from "../command-hint.ts";
import { listEpisodeLines, findMemberRestartedInEpisode } from "./episodes.ts";
import type { LogEpisode } from "./episodes.ts";
import type { EpisodeReproduction } from "./reproduce.ts";
import { outageSeconds } from "./incident-analysis.ts";
import type { CheckedScenario, IncidentCaseStudyAnalysis } from "./incident-analysis.ts";

export type IncidentCaseStudySummary = Omit<IncidentReport, "history">;

/**
 * Builds the summary of the analysis: the root cause, the verdict table, the bounds and the fix.
 */
export function summarizeIncidentCaseStudy(
  analysis: IncidentCaseStudyAnalysis,
): IncidentCaseStudySummary {
  const { episode, reproduction, withoutPreVote, withPreVote, prevention } = analysis;
  const { members, tickMs, electionTick } = withoutPreVote.setup.scenario;
  const attach = (
    name: string,
    title: string,
    trace: Trace | undefined,
  ): IncidentReportTrace | null => (trace === undefined ? null : { name, title, trace });
  const matching = reproduction.match.stopReason === null ? reproduction.trace : undefined;
  const livelock = attach("livelock", "Livelock in etcd 3.1.4", withoutPreVote.traces["StepDowns"]);
  return {
    ...describeCause(episode),
    reproduction: describeReproduction(reproduction),
    verdicts: tabulateVerdicts([withoutPreVote, withPreVote]),
    bounds: [
      {
        label: "Bounds",
        text:
          `${members} members, synchronous network, no further faults or writes, ` +
          `heartbeat ${tickMs} ms, election timeout ${formatSeconds(tickMs * electionTick)}.`,
      },
      {
        label: "Not checked",
        text: "message delay or loss, further faults and writes.",
        command: formatCommandHint(`check ${withPreVote.setup.variant.name} --delay 0`),
      },
    ],
    fix: describePrevention(prevention),
    matching: attach("incident", "The matching trace", matching),
    preVote: attach("prevote", "Worst case with PreVote", withPreVote.traces["TimeToStableLeader"]),
    otherTraces: livelock === null ? [] : [livelock],
  };
}

/** Tests whether the searches were complete and found neither an election nor a step-down. */
export const isDisruptionPrevented = ({ results }: CheckedScenario): boolean =>
  results.every(({ verdict, worst = 0 }) => verdict === "holds" && worst === 0);

/** Formats a probability as "1 in 900". */
const formatChance = (probability: number): string =>
  probability === 0
    ? "never"
    : `1 in ${Number((1 / probability).toPrecision(2)).toLocaleString("en")}`;

const formatSeconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

const formatStates = ({ explorations }: CheckedScenario): string =>
  sumBy(explorations, ({ method, states }) =>
    method === "markov-chain" ? 0 : states,
  ).toLocaleString("en");

/** Describes the root cause, using the names, terms, counts and times in the log. */
function describeCause(
  episode: LogEpisode,
): Pick<IncidentCaseStudySummary, "title" | "causeSummary" | "cause"> {
  const lines = listEpisodeLines(episode);
  const rejoiner = findMemberRestartedInEpisode(episode);
  const ofKind = (kind: string): LogLineToReproduce[] => lines.filter((line) => line.kind === kind);
  const causedByRejoiner = (kind: string): LogLineToReproduce[] =>
    ofKind(kind).filter((line) => getStringLogField(line, "from") === rejoiner?.id);
  const stepDowns = causedByRejoiner("higherTerm").filter(
    (line) => getStringLogField(line, "type") === "MsgAppResp",
  );
  const rejections = causedByRejoiner("rejectedVote");
  const [first] = stepDowns;
  const election = ofKind("becameLeader").at(-1);
  const winner = episode.members.find(({ id }) => id === election?.fields["node"]);
  if (!rejoiner || !winner || !first?.line.timestamp || !election?.line.timestamp) {
    throw new Error("the incident's log does not show a rejoin that deposes a leader");
  }
  const timeOf = (expected: LogLineToReproduce | undefined): string =>
    formatTimeOfDay(expected?.line.timestamp ?? null) ?? "";
  const seconds = (election.line.timestamp.ms - first.line.timestamp.ms) / 1000;
  const lostElections = new Set(rejections.map((line) => getNumericLogField(line, "term"))).size;
  const { name } = rejoiner;
  return {
    title: `etcd 3.1.4: no stable leader for ${seconds} s after ${name} rejoined`,
    causeSummary:
      `${name} rejoined with a higher term (${getNumericLogField(first, "messageTerm")} > ${getNumericLogField(first, "term")}) ` +
      "and a stale log.",
    cause: [
      {
        time: timeOf(first),
        text:
          `The term in ${name}'s MsgAppResp made ${stepDowns.length} leaders step down. Each mistook ${name} for the leader ` +
          `(a bug fixed in 3.3), and the CheckQuorum lease made ${name}'s peers ignore ` +
          `${causedByRejoiner("leaseNotExpired").length} of its vote requests.`,
      },
      {
        time: timeOf(rejections[0]),
        text: `${name} lost ${lostElections} elections, each of which reset its peers' timers.`,
      },
      {
        time: timeOf(election),
        text: `${winner.name} timed out first and won term ${getNumericLogField(election, "term")}, in election round ${ofKind("becameCandidate").length}.`,
      },
    ],
  };
}

function describeReproduction({ match, trace }: EpisodeReproduction): string {
  if (match.stopReason !== null) {
    return `Not reproduced: the longest trace matches ${match.matchedLines} of ${match.lines} post-reboot Raft log lines.`;
  }
  return (
    `Reproduced: a ${trace.steps.length}-step trace of the model matches all ${match.lines} post-reboot Raft ` +
    `log lines and their timestamps. It violates ${trace.property}.`
  );
}

const unknown: VerdictCellData = { text: "unknown", status: "unknown" };

function tabulateVerdicts(columns: readonly CheckedScenario[]): VerdictTableData {
  const row = (label: string, cell: (column: CheckedScenario) => VerdictCellData) => ({
    label,
    cells: columns.map(cell),
  });
  const safetyNames = safetyProperties.map(({ name }) => name);
  const inSeconds = ({ setup }: CheckedScenario, ticks: number): string =>
    formatSeconds(ticks * setup.scenario.tickMs);
  return {
    caption: "From the post-reboot state",
    columns: ["etcd 3.1.4", "with PreVote"],
    rows: [
      row(`Safety (${safetyNames.length} invariants)`, (column) =>
        verdictCell(column, safetyNames),
      ),
      row("Liveness (a stable leader)", (column) =>
        verdictCell(column, ["EventuallyStableLeader"]),
      ),
      row("Election rounds, worst case", (column) =>
        worstCaseCell(column, "ElectionRounds", String),
      ),
      row("Recovery time, worst case", (column) =>
        worstCaseCell(column, "TimeToStableLeader", (ticks) => inSeconds(column, ticks)),
      ),
      row("Recovery time, mean", (column) => {
        const meanTicks = findExactOdds(column)?.meanTicks ?? null;
        return meanTicks === null ? unknown : { text: inSeconds(column, meanTicks) };
      }),
      row(`Chance of ${outageSeconds} s or more`, (column) => {
        const tail = findExactOdds(column)?.atLeast[0];
        return tail === undefined ? unknown : { text: formatChance(tail.probability) };
      }),
      row("States explored", (column) => {
        const isComplete = column.explorations.every(({ stopReason }) => stopReason === null);
        return { text: `${formatStates(column)} (${isComplete ? "complete" : "incomplete"})` };
      }),
    ],
  };
}

function findResult({ results }: CheckedScenario, property: string): PropertyResult {
  const result = results.find((candidate) => candidate.property === property);
  if (result === undefined) throw new Error(`${property} was not checked`);
  return result;
}

function findExactOdds(checked: CheckedScenario): PropertyResult["recovery"] {
  const { verdict, recovery } = findResult(checked, `RecoveryTime:${outageSeconds}s`);
  return verdict === "holds" ? recovery : undefined;
}

function verdictCell(checked: CheckedScenario, properties: readonly string[]): VerdictCellData {
  const results = properties.map((property) => findResult(checked, property));
  const violation = results.find(({ verdict }) => verdict === "violated");
  if (violation !== undefined) {
    const isLivelock = checked.traces[violation.property]?.kind === "lasso";
    return { text: isLivelock ? "FAIL (livelock)" : "FAIL", status: "fail" };
  }
  return results.every(({ verdict }) => verdict === "holds")
    ? { text: "pass", status: "pass" }
    : unknown;
}

function worstCaseCell(
  checked: CheckedScenario,
  property: string,
  format: (worst: number) => string,
): VerdictCellData {
  const { worst, verdict } = findResult(checked, property);
  if (worst === undefined || verdict === "unknown") return unknown;
  return worst === "unbounded"
    ? { text: worst, status: "fail" }
    : { text: format(worst), status: "pass" };
}

function describePrevention(prevention: CheckedScenario): string {
  const { partitions, restarts, proposals } = prevention.setup.scenario.budgets;
  const faults = prevention.results.every(({ method }) => method === "absent-member")
    ? "any number of partitions and reboots of the rejoining member"
    : `${partitions} partition, ${restarts} reboot`;
  const { delay } = prevention.setup.searchConfig.network;
  const bounds = `${faults}, ${proposals} write, delays up to ${delay} tick; ${formatStates(prevention)} states`;
  if (isDisruptionPrevented(prevention)) {
    return (
      "Run etcd 3.4 or later with --pre-vote. If PreVote is enabled before the partition, the rejoin causes no election " +
      `and no step-down (${bounds}).`
    );
  }
  const isRefuted = prevention.results.some(
    ({ verdict, worst = 0 }) => verdict === "violated" || worst !== 0,
  );
  return isRefuted
    ? `PreVote does not prevent the disruption, even if it is enabled before the partition (${bounds}).`
    : `Unknown: the search with PreVote enabled before the partition was incomplete (${bounds}).`;
}
