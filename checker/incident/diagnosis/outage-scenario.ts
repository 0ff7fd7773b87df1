/**
 * Takes the state at the start of an outage from the trace that matches it, or from the logs, and
 * writes it as a scenario in which no further fault occurs. For etcd#9464 that is, in short:
 *
 *     mn-0  leader    term 2  log up to 20
 *     mn-1  restarted term 9  log up to 11
 *     sn-2  follower  term 2  log up to 20
 *
 * A scenario cannot hold everything that a trace's state does. Messages in flight are dropped,
 * election timers start anew, and a candidate becomes a follower that has voted for itself.
 *
 * Traces and scenarios identify members by name, and the logs by ID.
 */

import { dropEpisodeStart, type LogEpisode } from "#checker/incident/reproduction/episodes.ts";
import { listLoggedLastEntries } from "#checker/incident/reproduction/initial-logs.ts";
import { deriveScenario, type EpisodeModel } from "#checker/incident/reproduction/reproduce.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";
import { nameMembers } from "#traces/format/member-names.ts";
import type { TraceMemberState } from "#traces/format/model-schema.ts";
import type { SourceLocation } from "#traces/logs/findings.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { findLogEventAtOrAfter, formatLogTimeOfDay, type LogAnalysis } from "./analysis.ts";
import type { Outage } from "./outages.ts";
import { findAdvancedCampaign } from "./rejoin.ts";
import { listNamesDown, type StatesByName } from "./scenario-absences.ts";

type NamedScenario = Trace["scenarioSettings"];
type NamedMember = NonNullable<NamedScenario["cluster"]>[number];

/** Returns the state that a trace has reached when an outage begins. */
export function createOutageScenario(
  trace: Trace,
  outage: Outage,
  logs: LogAnalysis,
): ScenarioFile {
  const firstStep = findFirstStep(trace, outage, logs);
  const earlierSteps = trace.steps.slice(0, firstStep);
  const states = buildTraceTimeline(trace).steps[firstStep]!.before as StatesByName;
  const down = listNamesDown(states, outage, logs);

  const { cluster = [], voters } = trace.scenarioSettings;
  const members = cluster
    .filter(({ name }) => voters?.includes(name) ?? true)
    .map((initial): NamedMember => {
      const member = advanceMember(initial, states.get(initial.name)!, earlierSteps);
      return down.has(member.name) ? { ...member, condition: "down" } : member;
    });
  return buildScenarioFile(outage, trace.scenarioSettings, members, logs);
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
  const { cause, previous } = outage;
  if (cause.kind !== "higherTerm" || previous?.term == null) return null;
  const { leader: leaderId, term: leaderTerm } = previous;

  const first = findLogEventAtOrAfter(logs, findStartMs(outage, logs));
  const rest = dropEpisodeStart(episode, first.position);
  const oldLogEnds = listLoggedLastEntries(rest).filter(({ term }) => term <= leaderTerm);
  const isDetermined = rest.members.every(
    ({ id, isVoter, lines }) =>
      isVoter &&
      logs.coverage.shows(id, outage) &&
      oldLogEnds.some(({ owner }) => owner === id) &&
      lines?.every(({ restart }) => restart === undefined),
  );
  if (!isDetermined) return null;

  const start = deriveScenario(rest, model);
  const cluster = start.cluster!;
  const leader = cluster.find(({ role }) => role === "leader");
  if (leader?.id !== leaderId || leader.term !== leaderTerm) return null;
  const named = nameMembers(start, cluster);
  return buildScenarioFile(outage, named, named.cluster!, logs);
}

/** If the tick advance caused the campaign that deposed the leader, the outage began with that. */
function findStartMs(outage: Outage, logs: LogAnalysis): number {
  const advanced = findAdvancedCampaign(outage.cause, outage, logs);
  return Math.min(outage.startMs, advanced?.campaign.timeMs ?? outage.startMs);
}

/** Returns the index of the step that requests the transfer, or prints the outage's first line. */
function findFirstStep({ steps, history }: Trace, outage: Outage, logs: LogAnalysis): number {
  let events = sliceByTime(logs.order.all, findStartMs(outage, logs), outage.endMs);
  // With coarse timestamps, the campaign that raised a term can seem to follow the step-down that it
  // caused. The trace has them in the right order, so look only for the lines of the first writer.
  const firstWriter = events[0]?.member;
  if (outage.cause.kind === "higherTerm")
    events = events.filter(({ member }) => member === firstWriter);

  const keyOf = ({ file, line }: SourceLocation) => `${file}:${line}`;
  const locations = new Set(events.map(({ line }) => keyOf(line.location)));
  const first = history!.lines.find((line) => locations.has(keyOf(line)))?.step ?? 0;
  if (outage.cause.kind !== "transfer") return first;
  const transfer = steps.slice(0, first).findLastIndex(({ action }) => action.kind === "transfer");
  return transfer === -1 ? first : transfer;
}

/** Returns a member of the trace's scenario as it is after some steps. */
function advanceMember(
  initial: NamedMember,
  state: TraceMemberState,
  steps: Trace["steps"],
): NamedMember {
  // A member counts as restarted until it next does something that it logs.
  const lastStep = steps.findLast(
    ({ member, action, log }) =>
      member === initial.name && (log.length > 0 || action.kind === "restart"),
  );
  const hasJustRestarted =
    lastStep === undefined ? initial.condition === "restarted" : lastStep.action.kind === "restart";

  const { term, vote, lead, commit } = state;
  const member = { ...initial, term, vote, lead, commit, log: endLogAt(initial.log, state) };
  if (state.role === "leader") return { ...member, role: "leader", condition: "up" };
  const condition = hasJustRestarted || !state.up ? "restarted" : "up";
  return { ...member, role: "follower", condition };
}

/** Extends or truncates a log so that its last entry has the given term and index. */
function endLogAt(log: NamedMember["log"], { logTerm, index }: TraceMemberState) {
  const runs = log.filter(({ term, last }) => term < logTerm && last < index);
  return index === 0 ? [] : [...runs, { term: logTerm, last: index }];
}

function buildScenarioFile(
  outage: Outage,
  { tickMs, electionTick, memberOverrides = {} }: NamedScenario,
  members: readonly NamedMember[],
  logs: LogAnalysis,
): ScenarioFile {
  const time = formatLogTimeOfDay(logs, outage.startMs);
  const names = members.map(({ name }) => name);
  let file: ScenarioFile = {
    format: "quorate-scenario",
    version: 2,
    name: "outage",
    description: `The state at the start of the outage${time === null ? "" : ` at ${time}`}.`,
    extends: "rejoin",
    tickMs,
    electionTick,
  };
  if (outage.cause.kind === "transfer") file = { ...file, budgets: { transfers: 1 } };
  const overrides = Object.entries(memberOverrides).filter(([name]) => names.includes(name));
  if (overrides.length > 0) file = { ...file, memberOverrides: Object.fromEntries(overrides) };
  return { ...file, cluster: members.map((member) => toFileMember(member, names)) };
}

/** @param names - The members of the scenario. A vote for any other is dropped, as is such a leader. */
function toFileMember(member: NamedMember, names: readonly string[]): ScenarioFileMember {
  const { name, id, term, vote, lead, commit, log, role, condition } = member;
  const ifMember = (other: string | null) => names.find((own) => own === other) ?? null;
  const identity = id ? { name, id } : { name };
  const persistent = { ...identity, term, vote: ifMember(vote), commit, log };
  if (condition !== "up") return { ...persistent, condition };
  return role === "leader" ? { ...persistent, role } : { ...persistent, lead: ifMember(lead) };
}
