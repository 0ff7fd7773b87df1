/**
 * Splits a history into episodes: the periods from a restart or disruption until the members agree
 * on a leader again. etcd logs neither client writes nor heartbeats, so the time between two
 * episodes cannot be reconstructed, and each episode is reproduced separately.
 */

import { asNodeId } from "../../../model/raft/ids.ts";
import type { LogHistory } from "../../../traces/logs/history/history.ts";
import { computeCausalOrder } from "../../../traces/logs/history/causal-order.ts";
import {
  getNumericLogField,
  getStringLogField,
  hoistOwnVotes,
  listMembersSeenInLogs,
} from "../conformance/expected-lines.ts";
import type { LogLineToReproduce, MemberSeenInLogs } from "../conformance/expected-lines.ts";

/** The kinds of log line that a trace must reproduce: those about terms, votes and leaders. */
export const electionLineKinds: ReadonlySet<string> = new Set([
  "becameFollower",
  "becamePreCandidate",
  "becameCandidate",
  "becameLeader",
  "startingElection",
  "startedElectionForTransfer",
  "quorumNotActive",
  "sentVoteRequest",
  "receivedVote",
  "receivedVoteRejection",
  "tally",
  "higherTerm",
  "lowerTerm",
  "leaseNotExpired",
  "castVote",
  "rejectedVote",
  "electedLeader",
  "changedLeader",
  "lostLeader",
]);

/**
 * A member's Raft state as derived from its server log. `vote` and `lead` are hexadecimal member
 * IDs, or "0" for none.
 */
export interface LoggedMemberState {
  readonly term?: number;
  readonly vote?: string;
  readonly lead?: string;
  /** Whether `lead` is only the sender of a higher term, which etcd before 3.3 takes for a leader. */
  readonly isLeadMistaken?: boolean;
}

export interface EpisodeLine extends LogLineToReproduce {
  /** The line's position in the causal order of all members' lines. */
  readonly position: number;
  /** If the member prints this line because it restarts, the "newRaft" line that follows it. */
  readonly restart?: LogLineToReproduce;
}

/** A member's log lines and known state during one episode. */
export interface EpisodeMember extends MemberSeenInLogs {
  /** The election lines of this episode, or null if the member's log is missing or begins later. */
  readonly lines: readonly EpisodeLine[] | null;
  /** The state shown by the member's earlier lines. */
  readonly stateBefore: LoggedMemberState;
  /**
   * The Raft lines that this member logged when it restarted. The list is empty unless that restart
   * begins the episode.
   */
  readonly restartLines: readonly LogLineToReproduce[];
  /** What follows the episode in this member's log: more lines, a restart, or nothing. */
  readonly followedBy: "lines" | "restart" | "nothing";
  /**
   * The offset to add to this member's timestamps to convert them to the common reference clock.
   */
  readonly clockOffset: { readonly estimateMs: number; readonly errorMs: number };
}

/**
 * A period that begins with a restart or a disruption of a stable leader. It ends when all running
 * members agree on a leader, or when a member restarts while a quorum has a leader.
 */
export interface LogEpisode {
  /** All members of the cluster, sorted by name and numbered from 1. */
  readonly members: readonly EpisodeMember[];
  /** Whether a quorum follows a running leader at the end. */
  readonly endsWithLeader: boolean;
}

/**
 * The kinds of line that can start a disruption: a campaign, a failed quorum check or a transfer.
 */
const triggerKinds = new Set(["startingElection", "quorumNotActive", "startedElectionForTransfer"]);

/**
 * The maximum error assumed for a clock's estimated offset, even if the message timestamps allow a
 * larger one.
 */
const maxClockErrorMs = 1000;

/**
 * If the logs are silent for longer than this, any election line can start a new episode. After a
 * shorter silence, a line such as a late vote response still belongs to the preceding episode.
 */
const quietMs = 5000;

/** How many of a member's next lines are searched for the arrival of an earlier vote request. */
const maxLinesAhead = 6;

/**
 * Returns, in chronological order, the episodes in which a member restarts, or a leader is elected
 * or lost. If there are none, returns the episodes that contain only failed
 * campaigns. The bootstrap of a new cluster is not an episode.
 */
export function splitIntoEpisodes(history: LogHistory): LogEpisode[] {
  const { all, byMember, clocks, senderByLine } = computeCausalOrder(history);
  const unknownState: LoggedMemberState = {};
  const cursors = listMembersSeenInLogs(history)
    .toSorted((a, b) => a.name.localeCompare(b.name, "en"))
    .map((member) => ({
      member,
      lines: (member.lines ?? []).filter(
        ({ kind }) => electionLineKinds.has(kind) || kind === "newRaft",
      ),
      next: 0,
      state: { ...unknownState },
    }));
  type Cursor = (typeof cursors)[number];

  const classifyNextLine = ({ lines, next }: Cursor): EpisodeMember["followedBy"] => {
    if (next === lines.length) return "nothing";
    return isRestartLine(lines, next, history) ? "restart" : "lines";
  };
  const membersAgreeOnLeader = (): boolean => {
    const latestTerm = Math.max(
      ...cursors.map(({ state: { term = 0, lead = "0" } }) => (lead === "0" ? 0 : term)),
    );
    // Ignore members whose process logs no further lines, because they may have stopped.
    const states = cursors
      .filter((cursor) => classifyNextLine(cursor) === "lines")
      .map(({ state }) => state);
    return states.every(
      ({ term, lead = "0", isLeadMistaken }) =>
        lead !== "0" && lead === states[0]?.lead && term === latestTerm && isLeadMistaken !== true,
    );
  };
  let latestLeader = { id: "", term: 0 };
  const hasLeader = (): boolean => {
    const leader = cursors.find(({ member }) => member.id === latestLeader.id);
    if (leader === undefined) return false;
    const dissenters = cursors.filter(
      ({ state: { lead } }) => lead !== undefined && lead !== leader.member.id,
    );
    if (dissenters.includes(leader)) return false;
    const mayHaveStopped = leader.member.lines !== null && classifyNextLine(leader) !== "lines";
    const hasLostLeader = ({ lines, next }: Cursor): boolean => lines[next - 1]?.kind !== "newRaft";
    if (mayHaveStopped && dissenters.some(hasLostLeader)) return false;
    return 2 * dissenters.length < cursors.length;
  };
  // When a voter handles a pre-vote or ignores a request because of its lease, it does not log the
  // request's term. With coarse timestamps, that line can therefore be sorted before the campaign
  // that caused it. The episode must then begin at that line.
  const precedesItsRequest = ({ kind, fields }: LogLineToReproduce, ms: number | null): boolean => {
    if (ms === null || (fields["type"] !== "MsgPreVote" && kind !== "leaseNotExpired"))
      return false;
    const sender = cursors.find(({ member }) => member.id === fields["from"]);
    const request = sender?.lines[sender.next];
    if (sender === undefined || request?.kind !== "startingElection") return false;
    const { timestamp } = request.line;
    return (
      (clocks.toReferenceMs(sender.member.id, timestamp) ?? Infinity) - ms <=
      (timestamp?.resolutionMs ?? 0)
    );
  };
  const createEmptyEpisode = () =>
    cursors.map(({ state }) => ({
      stateBefore: state,
      lines: [] as EpisodeLine[],
      restartLines: [] as LogLineToReproduce[],
    }));

  const episodes: LogEpisode[] = [];
  let current = createEmptyEpisode();
  const hasMessageInFlight = (): boolean =>
    cursors.some(({ lines, next }) =>
      lines.slice(next, next + maxLinesAhead).some(({ line }) => {
        const sent = senderByLine.get(line);
        return (
          line.parsed.kind !== "electedLeader" &&
          current.some((member) =>
            member.lines.some(
              (earlier) => earlier.line === sent && earlier.kind === "sentVoteRequest",
            ),
          )
        );
      }),
    );
  const finishEpisode = (endsWithLeader: boolean): void => {
    const lastPosition = Math.max(...current.map(({ lines }) => lines.at(-1)?.position ?? -1));
    const members = cursors.map((cursor, i): EpisodeMember => {
      const { member } = cursor;
      const beginsLater =
        cursor.next === 0 && (byMember.get(member.id)?.[0]?.position ?? 0) > lastPosition;
      const clock = clocks.offsets.find((difference) => difference.member === member.id);
      const isReference = clock === undefined && member.lines !== null;
      const errorMs = isReference
        ? 0
        : Math.min(2 * (clock?.uncertaintyMs ?? Infinity), maxClockErrorMs);
      return {
        ...member,
        ...current[i]!,
        // The trace needs an ID and a name even for a member that never appears in the logs.
        ...(member.id === "" && { id: String(i + 1), name: `unknown-${i + 1}` }),
        node: asNodeId(i + 1),
        lines: member.lines === null || beginsLater ? null : hoistOwnVotes(current[i]!.lines),
        followedBy: classifyNextLine(cursor),
        clockOffset: {
          estimateMs: Math.round(clock?.offsetMs ?? 0),
          errorMs: clock?.offsetMs === null ? Infinity : Math.ceil(errorMs),
        },
      };
    });
    episodes.push({ members: dropNonMembers(members), endsWithLeader });
    current = createEmptyEpisode();
  };

  let previousPrecededRequest = false;
  let previousMs: number | null = null;
  for (const { line, position, ms } of all) {
    const i = cursors.findIndex(({ lines, next }) => lines[next]?.line === line);
    const cursor = cursors[i];
    if (cursor === undefined) continue;
    const expected = cursor.lines[cursor.next]!;
    if (classifyNextLine(cursor) === "restart") {
      const newRaft = cursor.lines[cursor.next + 1];
      const restartLines =
        expected.kind === "becameFollower" && newRaft?.kind === "newRaft"
          ? [expected, newRaft]
          : [expected];
      const isRejoining = current.some(
        (member, j) => member.restartLines.length > 0 && cursors[j]!.state.lead === "0",
      );
      const continuesOutage =
        current.some((member) => member.lines.length + member.restartLines.length > 0) &&
        (isRejoining || !hasLeader() || hasMessageInFlight());
      const isFirstStart = getNumericLogField(expected, "term") === 0;
      const state = { ...applyLine(cursor.state, expected), lead: "0" };
      if (continuesOutage && restartLines.length === 2 && !isFirstStart) {
        current[i]!.lines.push({ ...expected, position, restart: newRaft! });
      } else {
        finishEpisode(hasLeader());
        Object.assign(current[i]!, { restartLines, stateBefore: state });
      }
      cursor.state = state;
      cursor.next += restartLines.length - 1;
    } else {
      const wasQuiet = ms !== null && previousMs !== null && ms - previousMs > quietMs;
      const precedesRequest = precedesItsRequest(expected, ms);
      if (
        (triggerKinds.has(expected.kind) || wasQuiet || precedesRequest) &&
        !previousPrecededRequest &&
        membersAgreeOnLeader()
      ) {
        // Since etcd 3.5, the target of a leadership transfer logs two lines in one step, and the
        // kinds of both lines are in `triggerKinds`. Keep them in the same episode.
        if (current[i]!.lines.at(-1)?.kind !== "startedElectionForTransfer") finishEpisode(true);
      }
      previousPrecededRequest = precedesRequest;
      current[i]!.lines.push({ ...expected, position });
      cursor.state = {
        ...applyLine(cursor.state, expected),
        ...("lead" in expected.fields && {
          isLeadMistaken: isMistakenLeader(cursor.lines, cursor.next),
        }),
      };
      const [id, term] = [
        getStringLogField(expected, "lead"),
        getNumericLogField(expected, "term"),
      ];
      const isNewer =
        expected.kind === "lostLeader" ? latestLeader.id === "" : term >= latestLeader.term;
      if (id !== "" && isNewer && cursor.state.isLeadMistaken !== true)
        latestLeader = { id, term: expected.kind === "lostLeader" ? 0 : term };
    }
    cursor.next += 1;
    previousMs = ms;
  }
  finishEpisode(hasLeader());

  const candidates = episodes.filter(
    (episode) => listEpisodeLines(episode).length > 0 && !isBootstrap(episode),
  );
  const significant = candidates.filter(
    (episode) =>
      !episode.endsWithLeader ||
      findMemberRestartedInEpisode(episode) !== undefined ||
      listEpisodeLines(episode).some(({ kind }) =>
        ["electedLeader", "changedLeader", "quorumNotActive"].includes(kind),
      ),
  );
  return significant.length > 0 ? significant : candidates;
}

/**
 * Returns the IDs of the voters, as the vote requests show them, or null if no member logs a whole
 * campaign.
 */
export function findVoterIds(members: readonly EpisodeMember[]): ReadonlySet<string> | null {
  const requests = members
    .flatMap(({ lines }) => lines ?? [])
    .filter(({ kind }) => kind === "sentVoteRequest");
  const ids = new Set(
    requests.flatMap((line) => [getStringLogField(line, "node"), getStringLogField(line, "to")]),
  );
  const isWhole = members.some(({ lines }) =>
    lines?.some(({ kind }, i) => kind !== "sentVoteRequest" && requests.includes(lines[i - 1]!)),
  );
  return isWhole ? ids : null;
}

/** Leaves out the members that were removed before an episode, or added after it. */
function dropNonMembers(members: readonly EpisodeMember[]): readonly EpisodeMember[] {
  const voters = findVoterIds(members);
  if (voters === null) return members;
  const mentioned = new Set(
    members.flatMap(({ lines }) => lines ?? []).flatMap(({ fields }) => Object.values(fields)),
  );
  const kept = members.filter(({ id }) => voters.has(id) || mentioned.has(id));
  if (kept.length < minTraceMembers) return members;
  return kept.map((member, i) => ({ ...member, node: asNodeId(i + 1) }));
}

/** Returns the part of an episode that precedes a position in the causal order. */
export function truncateEpisode(episode: LogEpisode, end: number): LogEpisode {
  const members = episode.members.map((member): EpisodeMember => {
    const next = member.lines?.find(({ position }) => position >= end);
    if (next === undefined) return member;
    const lines = member.lines!.slice(0, member.lines!.indexOf(next));
    return { ...member, lines, followedBy: next.restart === undefined ? "lines" : "restart" };
  });
  return { ...episode, members };
}

/** The smallest cluster that a trace can describe. */
export const minTraceMembers = 3;

/** Returns the lines of all members in causal order. */
export const listEpisodeLines = ({ members }: LogEpisode): EpisodeLine[] =>
  members.flatMap(({ lines }) => lines ?? []).sort((a, b) => a.position - b.position);

/** Returns the member whose restart begins the episode, if any. */
export const findMemberRestartedInEpisode = ({ members }: LogEpisode): EpisodeMember | undefined =>
  members.find(({ restartLines }) => restartLines.length > 0);

const isBootstrap = (episode: LogEpisode): boolean =>
  findMemberRestartedInEpisode(episode)?.stateBefore.term === 0;

/**
 * Returns true if `lines[i]` belongs to a restart. The Raft library prints "became follower" and
 * then "newRaft" when it starts, but an excerpt may omit the second line.
 */
function isRestartLine(
  lines: readonly LogLineToReproduce[],
  i: number,
  history: LogHistory,
): boolean {
  const expected = lines[i]!;
  if (expected.kind === "newRaft") return true;
  if (expected.kind !== "becameFollower") return false;
  if (lines[i + 1]?.kind === "newRaft") return true;
  const member = history.members.find(({ id }) => id === getStringLogField(expected, "node"));
  return expected.beginsProcess && member?.processes[expected.line.process]?.begins === true;
}

/** Tests whether `lines[i]` names as the leader a member that only sent a response. */
function isMistakenLeader(lines: readonly LogLineToReproduce[], i: number): boolean {
  const cause = lines[i - 2];
  return (
    lines[i]!.kind !== "lostLeader" &&
    cause?.kind === "higherTerm" &&
    cause.fields["from"] === lines[i]!.fields["lead"] &&
    getStringLogField(cause, "type").endsWith("Resp")
  );
}

/** Returns a member's state after it has printed a line. */
function applyLine(state: LoggedMemberState, line: LogLineToReproduce): LoggedMemberState {
  const term = getNumericLogField(line, "term");
  const self = getStringLogField(line, "node");
  switch (line.kind) {
    case "newRaft":
    case "becameFollower":
      if (state.term === undefined || state.term === term) return { ...state, term };
      return { ...state, term, vote: "0" };
    case "becameCandidate":
      return { term, vote: self, lead: "0" };
    case "becameLeader":
      return { term, vote: self, lead: self };
    case "castVote":
      return getStringLogField(line, "type") === "MsgVote"
        ? { ...state, term, vote: getStringLogField(line, "from") }
        : state;
    case "electedLeader":
    case "changedLeader":
      return { ...state, term, lead: getStringLogField(line, "lead") };
    case "lostLeader":
      return { ...state, term, lead: "0" };
    default:
      return state;
  }
}
