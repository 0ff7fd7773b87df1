/**
 * Takes the state at the start of an outage from the trace that matches it, or from the logs, and
 * writes it as a scenario in which no further fault occurs.
 *
 * A scenario cannot hold everything that a trace's state does. Messages in flight are dropped,
 * election timers start anew, and a candidate becomes a follower that has voted for itself. A member
 * that is paused or cut off is down, because the others cannot tell the difference.
 */

import type { Trace } from "#traces/format/documents.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import type { TraceMemberState } from "#traces/format/model-schema.ts";
import { findLogEventAtOrAfter, type LogAnalysis, formatLogTimeOfDay } from "./analysis.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import { findMinority, leavesNoQuorum } from "./contact.ts";
import { findDisconnectedMembers } from "./lifecycle.ts";
import { findAdvancedCampaign } from "./phases.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { dropEpisodeStart, type LogEpisode } from "#checker/incident/reproduction/episodes.ts";
import { listLoggedLastEntries } from "#checker/incident/reproduction/initial-state.ts";
import { deriveScenario, type EpisodeModel } from "#checker/incident/reproduction/reproduce.ts";
import type { Outage } from "./outages.ts";
import { nameMembers } from "#traces/format/member-names.ts";

type NamedScenario = Trace["scenarioSettings"];
type NamedMember = NonNullable<NamedScenario["cluster"]>[number];

export function createOutageScenario(
  trace: Trace,
  outage: Outage,
  logs: LogAnalysis,
): ScenarioFile {
  const { cluster = [], voters } = trace.scenarioSettings;
  const startMs = findStartMs(outage, logs);
  const first = findFirstStep(trace, { ...outage, startMs }, logs);
  const states = buildTraceTimeline(trace).steps[first]!.before as ReadonlyMap<
    string,
    TraceMemberState
  >;
  const down = listMembersDown(states, outage, logs);
  const members = cluster.filter(({ name }) => voters?.includes(name) ?? true);

  const advance = (initial: NamedMember): NamedMember => {
    const { name } = initial;
    const state = states.get(name)!;
    const latest = trace.steps
      .slice(0, first)
      .findLast(
        ({ member, action, log }) =>
          member === name && (log.length > 0 || action.kind === "restart"),
      );
    const hasJustRestarted =
      latest === undefined ? initial.condition === "restarted" : latest.action.kind === "restart";
    const role = state.role === "leader" ? "leader" : "follower";
    const condition = role !== "leader" && (hasJustRestarted || !state.up) ? "restarted" : "up";
    const { term, vote, lead, commit } = state;
    const current = { term, vote, lead, commit, log: endLogAt(initial.log, state) };
    return { ...initial, ...current, role, condition: down.has(name) ? "down" : condition };
  };
  return buildScenarioFile(outage, trace.scenarioSettings, members.map(advance), logs);
}

/** If the tick advance caused the campaign that deposed the leader, the outage began with the restart. */
function findStartMs(outage: Outage, logs: LogAnalysis): number {
  const earlyMs = findAdvancedCampaign(outage.cause, outage, logs)?.campaign.timeMs ?? Infinity;
  return Math.min(outage.startMs, earlyMs);
}

/**
 * Returns the state at the start of a rejoin if the logs determine it, and otherwise null. They do if every
 * member takes part without a restart, and logs the end of its Raft log before a new leader extends it.
 */
export function readRejoinScenario(
  { episode, model }: { readonly episode: LogEpisode; readonly model: EpisodeModel },
  outage: Outage,
  logs: LogAnalysis,
): ScenarioFile | null {
  const first = findLogEventAtOrAfter(logs, findStartMs(outage, logs));
  const rest = dropEpisodeStart(episode, first.position);
  const ends = listLoggedLastEntries(rest).filter(
    ({ term }) => term <= (outage.previous?.term ?? 0),
  );
  const isDetermined = rest.members.every(
    ({ id, isVoter, lines }) =>
      isVoter &&
      logs.coverage.shows(id, outage) &&
      ends.some(({ owner }) => owner === id) &&
      lines?.every(({ restart }) => restart === undefined),
  );
  if (outage.cause.kind !== "higherTerm" || !isDetermined) return null;
  const start = deriveScenario(rest, model);
  const cluster = start.cluster!;
  const leader = cluster.find(({ role }) => role === "leader");
  if (leader?.id !== outage.previous?.leader || leader?.term !== outage.previous?.term) return null;
  const named = nameMembers(start, cluster);
  return buildScenarioFile(outage, named, named.cluster!, logs);
}

function buildScenarioFile(
  outage: Outage,
  { tickMs, electionTick, memberOverrides = {} }: NamedScenario,
  members: readonly NamedMember[],
  logs: LogAnalysis,
): ScenarioFile {
  const time = formatLogTimeOfDay(logs, outage.startMs);
  const ifMember = (name: string | null) => members.find((own) => own.name === name)?.name ?? null;
  const overrides = Object.entries(memberOverrides).filter(([name]) => ifMember(name) !== null);
  const cluster = members.map(({ name, id, term, vote, lead, commit, log, role, condition }) => {
    const persistent = { name, ...(id && { id }), term, vote: ifMember(vote), commit, log };
    if (condition !== "up") return { ...persistent, condition };
    return role === "leader" ? { ...persistent, role } : { ...persistent, lead: ifMember(lead) };
  });
  return {
    format: "quorate-scenario",
    version: 2,
    name: "outage",
    description: `The state at the start of the outage${time === null ? "" : ` at ${time}`}.`,
    extends: "rejoin",
    tickMs,
    electionTick,
    ...(outage.cause.kind === "transfer" && { budgets: { transfers: 1 } }),
    ...(overrides.length > 0 && { memberOverrides: Object.fromEntries(overrides) }),
    cluster,
  };
}

/** Returns the index of the step that requests the transfer, or prints the outage's first line. */
function findFirstStep(
  { steps, history }: Trace,
  { cause, startMs, endMs }: Outage,
  { order }: LogAnalysis,
): number {
  // With coarse timestamps, the campaign that raised a term can seem to follow the step-down that it caused.
  const locations = new Set(
    sliceByTime(order.all, startMs, endMs)
      .filter(({ member }, _, [first]) => cause.kind !== "higherTerm" || member === first!.member)
      .map(({ line: { location } }) => `${location.file}:${location.line}`),
  );
  const first =
    history!.lines.find(({ file, line }) => locations.has(`${file}:${line}`))?.step ?? 0;
  const transfer = steps.slice(0, first).findLastIndex(({ action }) => action.kind === "transfer");
  return cause.kind === "transfer" && transfer !== -1 ? transfer : first;
}

/**
 * Returns the names of the members that take no part at the start of the outage. A trace may place
 * a fault later than it happened, so the logs are consulted as well.
 */
function listMembersDown(
  states: ReadonlyMap<string, TraceMemberState>,
  outage: Outage,
  logs: LogAnalysis,
): ReadonlySet<string> {
  const { downtimes, electionMs, maxTimeoutMs, failoverMs, memberIds, nameOf } = logs;
  const { cause, startMs } = outage;
  // Members that fail together are not noticed at the same instant. One that fails before the first
  // election can be held takes no part in it.
  const onsetMs = outage.endMs > startMs + maxTimeoutMs ? startMs + electionMs : startMs;
  const ids = [
    ...downtimes
      .filter(({ exitMs, endMs }) => [startMs, onsetMs].some((ms) => exitMs <= ms && ms < endMs))
      .map(({ member }) => member),
    ...findDisconnectedMembers(onsetMs, logs).keys(),
  ];
  const down = new Set(ids.map(nameOf));
  // If the logs explain why there was no quorum, the trace's partitions and pauses are not needed.
  const isExplained = cause.kind === "quorumDown" || leavesNoQuorum(ids, logs, startMs);
  // They are only assumptions, which a member refutes by taking part in the first elections.
  const elections = { startMs, endMs: Math.min(outage.endMs, startMs + failoverMs) };
  const heard = memberIds.filter((id) => !findMinority(id, elections, logs)[0]).map(nameOf);
  for (const [name, { up, isolated, paused }] of states)
    if (!up || (!isExplained && (isolated || paused != null) && !heard.includes(name)))
      down.add(name);
  for (const name of cause.members.map(nameOf)) {
    if (cause.kind === "transfer" || cause.kind === "higherTerm") down.delete(name);
    else if (cause.kind !== "leaderLostQuorum" || !isExplained) down.add(name);
  }
  return down;
}

/** Extends or truncates a log so that its last entry has the given term and index. */
function endLogAt(log: NamedMember["log"], { logTerm, index }: TraceMemberState) {
  const runs = log.filter(({ term, last }) => term < logTerm && last < index);
  return index === 0 ? [] : [...runs, { term: logTerm, last: index }];
}
