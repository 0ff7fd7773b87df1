/**
 * Builds an {@link ExecutionTimeline} from logs, by grouping the lines that were printed by the same
 * Raft step.
 */

import { omit, pick, uniqBy } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import {
  isExitLine,
  type MemberHistory,
  type ServerLogEvent,
} from "#traces/logs/history/history.ts";
import { isRaftHistoryEvent, type HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LogObservations } from "#traces/logs/history/observations.ts";
import { formatTimestamp } from "#traces/logs/history/timestamps.ts";
import { replaceMemberIdsDeeply, type PartialMemberState } from "#traces/format/election-events.ts";
import { orderStepsCausally, type LogLinesOfStep } from "./logged-messages.ts";
import { applyRaftLine, completeState } from "./logged-state.ts";
import { narrate } from "#traces/render/narration.ts";
import type {
  ExecutionTimeline,
  MemberStatesByName,
  TimelineEvent,
  TimelineStep,
} from "#traces/render/timeline.ts";
import { groupToMap } from "#traces/util/group.ts";

type HistoryLine = HistoryEvent["line"];
/** Maps a member ID to its name. */
type NameOf = (id: string) => string;

/**
 * Builds the timeline of logs, with names in place of member IDs. A member's state has only the
 * fields that the lines so far have reported.
 *
 * @param focusMs - If the logs are too long, the timeline begins shortly before this time.
 */
export function buildLogTimeline(logs: LogObservations, focusMs = 0): ExecutionTimeline {
  const historyEvents = selectLines(logs, focusMs);
  const { history } = logs;
  const names = new Map([...history.members, ...history.absent].map(({ id, name }) => [id, name]));
  const nameOf = (id: string): string => names.get(id) ?? id;
  const members = [...names.keys()].map((id) => ({ name: nameOf(id), id }));
  const shown = historyEvents.filter(isShown);
  const ordered = orderStepsCausally(groupLines(shown), logs.order.senderByLine);
  const ends = findProcessEnds(shown);
  const states = inferFirstStates(historyEvents, logs);
  const atStart = selectInitialStates(states, shown, logs);
  for (const [id, state] of atStart) states.set(id, state);
  // A member that returns under a new ID keeps its name, and its column.
  const initial = new Map<string, PartialMemberState>();
  for (const { id, name } of members)
    initial.set(name, {
      ...replaceMemberIdsDeeply(atStart.get(id) ?? {}, nameOf),
      ...initial.get(name),
    });
  const lastSteps = new Map(ordered.map(({ group }, index) => [group[0].member.id, index]));
  const begun = new Set<string>();
  let current: MemberStatesByName = initial;
  let timeMs: number | null = null;
  const steps = ordered.map(({ group }, index): TimelineStep => {
    const { id } = group[0].member;
    const { ms } = group[0];
    // Coarse timestamps and uncorrected clock skew can contradict the causal order. Keep the causal
    // order, and clamp the time so that it never decreases.
    if (ms !== null) timeMs = Math.max(ms, timeMs ?? ms);
    const own = applyStep(states.get(id) ?? {}, group, logs, ends);
    const raftEvents = group.flatMap(
      ({ line }) => logs.interpretations.get(line)?.electionEvent ?? [],
    );
    begun.add(id);
    const before = current;
    const after = new Map(before);
    const setState = (member: string, state: PartialMemberState): void => {
      states.set(member, state);
      after.set(nameOf(member), replaceMemberIdsDeeply(state, nameOf));
    };
    // Infer a leader's state from its followers' lines, because the leader's own log may be missing.
    for (const { lead, term } of raftEvents.filter((event) => event.kind === "follows")) {
      if (lead === null || (states.get(lead)?.term ?? -1) >= term) continue;
      if (!begun.has(lead) || lastSteps.get(lead)! < index)
        setState(lead, describeLeader(lead, term));
    }
    setState(id, own);
    current = after;
    const relevant = raftEvents.filter((event) => !isStartupConfiguration(event, group));
    const serverEvents = extractServerEvents(group, own.term, nameOf);
    const events = replaceMemberIdsDeeply([...serverEvents, ...relevant], nameOf);
    const description =
      events.length > 0
        ? `${narrate([{ events }])}.`
        : `${group[0].line.text.replaceAll(/\b[0-9a-f]{4,16}\b/g, nameOf)}.`;
    const lines = group.map(({ line: { text, location, timestamp } }) => ({
      text,
      location: { ...location, timestamp: formatTimestamp(timestamp) },
    }));
    return {
      index,
      member: nameOf(id),
      tick: 0,
      timeMs,
      events,
      description,
      lines,
      before,
      after,
      traceStep: null,
    };
  });
  const arrows = ordered.flatMap(({ received }) =>
    received ? { ...received, from: nameOf(received.from), to: nameOf(received.to) } : [],
  );
  return {
    members: uniqBy(members, ({ name }) => name),
    initial,
    steps,
    arrows,
    tickMs: null,
    timerRules: [],
    clockOwner: logs.order.clocks.offsets.map(({ reference }) => nameOf(reference))[0],
    loop: null,
  };
}

/** The maximum number of log lines in a timeline. */
const maxLines = 10_000;
const contextLines = 20;

/**
 * Returns the log lines to include in the timeline. If there are more than `maxLines`, only the lines
 * around the first election events from `focusMs` on are kept.
 */
function selectLines(
  { order: { all }, electionEvents }: LogObservations,
  focusMs: number,
): readonly HistoryEvent[] {
  if (all.length <= maxLines) return all;
  const shown = new Set<HistoryEvent>();
  for (const { event } of sliceByTime(electionEvents, focusMs, Infinity)) {
    const { position } = event;
    const context = all.slice(Math.max(0, position - contextLines), position + contextLines);
    for (const event of context.slice(0, maxLines - shown.size)) shown.add(event);
  }
  return all.filter((event) => shown.has(event));
}

/** Returns the events logged by the server rather than by the Raft library. */
function extractServerEvents(
  group: LogLinesOfStep,
  term: number | undefined,
  nameOf: NameOf,
): readonly TimelineEvent[] {
  const [{ member, line }] = group;
  const events: TimelineEvent[] = [];
  const verb = line.process > 0 ? "restarts" : "starts";
  const text = `${verb}${term === undefined ? "" : ` at term ${term}`}`;
  if (isProcessStart(group)) events.push({ kind: "starts", member: member.id, text });
  const note = line.source === "server" ? describeServerEvent(line.event, nameOf) : null;
  if (note !== null) events.push({ kind: "note", member: member.id, text: note });
  return events;
}

/**
 * Returns true if the event only reports the configuration that a member loads at startup. Such an
 * event is not a membership change.
 */
const isStartupConfiguration = ({ kind }: TimelineEvent, group: LogLinesOfStep): boolean =>
  kind === "reconfigured" &&
  (isProcessStart(group) ||
    group.some(({ line }) => line.source === "raft" && line.parsed.kind === "newRaft"));

/**
 * Returns true for the lines that the timeline includes: Raft lines, process starts, and server
 * lines that are relevant to elections.
 */
const isShown = (historyEvent: HistoryEvent): boolean =>
  isRaftHistoryEvent(historyEvent) || isProcessStart([historyEvent]) || hasNote(historyEvent.line);

/**
 * Returns the last line of each process whose exit is logged. Any other process may have run for long
 * after its last line.
 */
function findProcessEnds(historyEvents: readonly HistoryEvent[]): ReadonlySet<HistoryLine> {
  const processes = groupToMap(historyEvents, ({ member, line }) => `${member.id} ${line.process}`);
  const ends = [...processes.values()].flatMap((all) => {
    const last = all.at(-1)!.line;
    const isReported = last.source === "server" && last.event.kind === "exitReport";
    return isReported || all.some(({ line }) => isExitLine(line)) ? last : [];
  });
  return new Set(ends);
}

/** Groups log lines into steps, and returns the steps in the order of their first lines. */
function groupLines(historyEvents: readonly HistoryEvent[]): readonly LogLinesOfStep[] {
  const groups: LogLinesOfStep[] = [];
  const latest = new Map<MemberHistory, [HistoryEvent, ...HistoryEvent[]]>();
  for (const event of historyEvents) {
    const current = latest.get(event.member);
    if (current !== undefined && continuesStep(current, event)) current.push(event);
    else {
      latest.set(event.member, [event]);
      groups.push(latest.get(event.member)!);
    }
  }
  return groups;
}

type RaftLineKind = ParsedRaftLine["kind"];
const campaignKinds: readonly RaftLineKind[] = ["becamePreCandidate", "becameCandidate"];

/** Maps a kind of line to the kinds that can directly precede it within the same Raft step. */
const predecessorKinds: Partial<Readonly<Record<RaftLineKind, readonly RaftLineKind[]>>> = {
  startingElection: ["startedElectionForTransfer"],
  becamePreCandidate: ["startingElection", "startedElectionForTransfer"],
  becameCandidate: ["startingElection", "startedElectionForTransfer", "tally", "receivedVote"],
  becameLeader: ["tally", "receivedVote", "becameCandidate"],
  becameFollower: [
    "higherTerm",
    "quorumNotActive",
    "newRaft",
    "tally",
    "switchedConfiguration",
    "becameFollower",
  ] as const,
  newRaft: ["becameFollower", "switchedConfiguration"],
  switchedConfiguration: ["newRaft", "becameFollower", "switchedConfiguration"],
  sentVoteRequest: [...campaignKinds, "receivedVote", "tally", "sentVoteRequest"],
  tally: ["receivedVote", "receivedVoteRejection"],
  castVote: ["higherTerm", "becameFollower"],
  rejectedVote: ["higherTerm", "becameFollower"],
};

/** Returns true if the line continues the member's latest step. */
function continuesStep(group: LogLinesOfStep, { line }: HistoryEvent): boolean {
  const last = group.at(-1)!.line;
  if (last.process !== line.process) return false;
  if (line.source === "server") return last.source === "server" && last.text === line.text;
  const { parsed } = line;
  if (last.source === "server")
    return isProcessStart(group) && group.length === 1 && isRaftStartupKind(parsed.kind);
  switch (parsed.kind) {
    case "receivedVote":
      return parsed.fields.from === parsed.fields.node;
    case "lostLeader":
      return true;
    case "electedLeader":
    case "changedLeader":
      return parsed.fields.lead === parsed.fields.node || adoptsTermFrom(group, parsed.fields.lead);
    default:
      return predecessorKinds[parsed.kind]?.includes(last.parsed.kind) === true;
  }
}

/** Returns true for the kinds of line that the Raft library prints first when a process starts. */
const isRaftStartupKind = (kind: RaftLineKind): boolean =>
  kind === "newRaft" || kind === "becameFollower";

/**
 * Returns true if the step adopted a higher term from member `id` without granting or rejecting a
 * vote.
 */
const adoptsTermFrom = (group: LogLinesOfStep, id: string): boolean =>
  group.some(
    ({ line }) =>
      line.source === "raft" && line.parsed.kind === "higherTerm" && line.parsed.fields.from === id,
  ) && !group.some(({ line }) => line.source === "raft" && /Vote$/.test(line.parsed.kind));

/** Returns true if these are the first lines of a process. */
function isProcessStart([{ member, line }]: LogLinesOfStep): boolean {
  const { first, begins } = member.processes[line.process]!;
  return begins && first.file === line.location.file && first.line === line.location.line;
}

/** Returns the member's state after the lines of a step. */
function applyStep(
  before: PartialMemberState,
  group: LogLinesOfStep,
  { interpretations }: LogObservations,
  ends: ReadonlySet<HistoryLine>,
): PartialMemberState {
  let state = before;
  if (isProcessStart(group))
    state = { ...pick(before, ["term", "vote"]), role: "follower", lead: null };
  let previous: RaftLineKind | undefined;
  for (const { member, line } of group.filter(isRaftHistoryEvent)) {
    const hasAdoptedTerm = previous === "higherTerm" && line.parsed.kind === "becameFollower";
    const { stateDelta } = interpretations.get(line)!;
    const transition = hasAdoptedTerm ? { ...stateDelta, vote: null } : stateDelta;
    state = applyRaftLine(member.id, state, line.parsed, transition);
    previous = line.parsed.kind;
  }
  // A program that uses RawNode logs no line when a follower finds its leader.
  const isLeaderUnknown =
    state.role === "follower" && state.lead === null && !logsLeaders(group[0].member);
  if (isLeaderUnknown) state = completeState(group[0].member.id, omit(state, ["lead"]));
  return { ...state, up: !group.some(({ line }) => ends.has(line)) };
}

const logsLeaders = memoizeByObject(({ raft }: MemberHistory) =>
  raft.some(({ parsed }) => parsed.source === "node"),
);

const describeLeader = (lead: string, term: number | undefined): PartialMemberState =>
  completeState(lead, term === undefined ? { lead } : { lead, term });

/** Infers each member's state before its first line, keyed by member ID. */
function inferFirstStates(
  historyEvents: readonly HistoryEvent[],
  { interpretations }: LogObservations,
): Map<string, PartialMemberState> {
  const initial = new Map<string, PartialMemberState>();
  for (const event of historyEvents) {
    const { id } = event.member;
    const stateBefore = isProcessStart([event]) ? {} : interpretations.get(event.line)?.stateBefore;
    if (stateBefore !== undefined && !initial.has(id))
      initial.set(id, completeState(id, stateBefore));
  }
  return initial;
}

/**
 * Keeps the first states that can stand at the start of the timeline, and adds the leaders that they
 * name. A member in a later term than the first may have reached it before its log begins. So
 * may a member have found its leader, if the lines before its first one show that election.
 */
function selectInitialStates(
  first: ReadonlyMap<string, PartialMemberState>,
  lines: readonly HistoryEvent[],
  { electionEvents }: LogObservations,
) {
  function followsElection(id: string, { term, lead }: PartialMemberState): boolean {
    const firstMs = lines.find(({ member }) => member.id === id)!.timeMs;
    return sliceByTime(electionEvents, lines[0]!.timeMs, firstMs).some((event) => {
      if (event.event.member.id === id || !("term" in event)) return false;
      if (event.kind === "elected")
        return event.member === lead && event.term === (term ?? event.term);
      return (event.kind === "campaign" || event.kind === "granted") && event.term === term;
    });
  }
  const firstTerm = [...first.values()].find(({ term }) => term !== undefined)?.term ?? 0;
  const initial = new Map(
    [...first].filter(
      ([id, state]) => (state.term ?? 0) <= firstTerm && !followsElection(id, state),
    ),
  );
  for (const { lead, term } of [...initial.values()])
    if (lead != null && (first.get(lead)?.term ?? term) === term)
      initial.set(lead, { ...initial.get(lead), ...describeLeader(lead, term) });
  return initial;
}

const hasNote = (line: HistoryLine): boolean =>
  line.source === "server" &&
  (line.event.kind === "peerActive" || describeServerEvent(line.event, (id) => id) !== null);

/** Describes a server event as a verb phrase, or returns null if the event is not shown. */
function describeServerEvent(event: ServerLogEvent, nameOf: NameOf): string | null {
  switch (event.kind) {
    case "peerInactive":
      return `loses its connection to ${nameOf(event.peer)}`;
    case "stopping":
      return "begins to shut down";
    case "exitReport":
      return "exits, as its host reports";
    case "panic":
      return `panics: ${event.message.slice(0, 120)}`;
    case "removed":
      return event.member === null
        ? "learns that it was removed"
        : `removes ${nameOf(event.member)}`;
    default:
      return null;
  }
}
