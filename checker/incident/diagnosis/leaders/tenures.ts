/**
 * Turns the lines that name a leader into a sequence of tenures (see leadership.ts for the terms).
 *
 * Every member reports the same election, and one that was away reports it late:
 *
 *     10:07:14  b: b became leader at term 3                   begins a tenure
 *     10:07:14  c: raft.node: c elected leader b at term 3     the same tenure
 *     10:07:45  a: raft.node: a elected leader b at term 3     still the same
 */

import { beginsInOwnLog, type LeaderTenure } from "#checker/incident/diagnosis/leadership.ts";
import type { LogEvidence } from "#checker/incident/diagnosis/lifecycle.ts";
import {
  causalOrderTimeIncrementMs,
  type HistoryEvent,
} from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LeaderSighting } from "#traces/logs/history/member-summary.ts";
import { findTenureEnd } from "./tenure-end.ts";

/** Returns the leader tenures in chronological order. They do not overlap. */
export function findLeaderTenures(logs: LogEvidence): LeaderTenure[] {
  const elections = listElections(logs);
  return elections.map((election, i) => {
    const untilSuccessor = { ...election, endMs: elections[i + 1]?.startMs ?? Infinity };
    const endMs = findTenureEnd(untilSuccessor, logs);
    return {
      ...election,
      startMs: findServiceStart({ ...election, endMs }, logs),
      endMs: Math.max(election.startMs, endMs),
    };
  });
}

/** A tenure whose end has not been determined yet. */
type Election = Omit<LeaderTenure, "endMs">;

function listElections(logs: LogEvidence): Election[] {
  const elections: Election[] = [];
  for (const sighting of putEarliestLeaderFirst(logs)) {
    const current = elections.at(-1);
    if (current !== undefined && !beginsTenure(sighting, current, logs)) continue;
    const startMs = dateElection(sighting, current);
    elections.push({
      leader: sighting.leader,
      term: sighting.term,
      first: sighting.event,
      startMs,
    });
  }
  return elections;
}

/**
 * An "initial" sighting names the leader that a member already had when its log begins. If that log
 * begins late, the sighting comes after the election of that leader's successor, and has to be moved.
 */
function putEarliestLeaderFirst({ sightings, summaries }: LogEvidence): readonly LeaderSighting[] {
  const [first] = sightings;
  if (first?.kind !== "elected") return sightings;
  for (const summary of summaries.values()) {
    const [initial, next] = summary.sightings;
    if (initial?.kind === "initial" && initial.leader !== first.leader && next?.term === first.term)
      return [initial, ...sightings.filter((sighting) => sighting !== initial)];
  }
  return sightings;
}

function dateElection({ kind, event }: LeaderSighting, previous: Election | undefined): number {
  if (kind !== "initial") return event.timeMs;
  if (previous === undefined) return -Infinity;
  // The line may itself report the loss of this leader, so the tenure must begin before it.
  return event.timeMs - causalOrderTimeIncrementMs / 2;
}

/** Tests whether a sighting begins a new tenure, as opposed to referring to the current or an older one. */
function beginsTenure(sighting: LeaderSighting, current: Election, logs: LogEvidence): boolean {
  if (mayCountTermsAnew(sighting, current, logs)) return true;

  const { kind, leader, term } = sighting;
  const isOtherLeader = leader !== current.leader;
  if (term !== null && current.term !== null)
    return term > current.term && (kind !== "initial" || isOtherLeader);
  return kind === "elected" || (kind === "followed" && isOtherLeader);
}

/** After a restore or a new bootstrap, a new leader's term can be lower than its predecessor's. */
function mayCountTermsAnew(
  { kind, leader, event }: LeaderSighting,
  current: Election,
  logs: LogEvidence,
): boolean {
  const leaderLog = logs.summaries.get(leader);
  if (leaderLog === undefined) {
    // Only the follower's own log can show that it belongs to a new history.
    const lineageAt = ({ member, position }: HistoryEvent) => logs.lineageOf(member.id, position);
    return lineageAt(event) > lineageAt(current.first);
  }
  // The winner has restarted since the current tenure began, and may have done so with other data.
  const restart = leaderLog.leaderless.findLast(
    ({ isStart, startMs }) => isStart && startMs < event.timeMs,
  );
  if (kind !== "elected" || restart === undefined) return false;
  return restart.startMs > current.startMs + logs.electionMs;
}

/**
 * With timestamps in whole seconds, aligning the members' clocks can put lines of the same instant half
 * a second apart, as it does in etcd#9464. This is that error with a margin, as a share of the resolution.
 */
const maxAlignmentError = 0.6;

/**
 * Returns when a leader began to serve, which is once its followers had accepted it. A follower that
 * takes longer than a round trip is a latecomer, for which the leader did not wait.
 */
function findServiceStart(tenure: LeaderTenure, logs: LogEvidence): number {
  const { leader, startMs, endMs } = tenure;
  if (startMs === -Infinity || !beginsInOwnLog(tenure)) return startMs;

  const resolutionMs = tenure.first.line.timestamp?.resolutionMs ?? 0;
  const waitMs = Math.max(logs.roundTripMs, maxAlignmentError * resolutionMs);
  const soonAfter = sliceByTime(logs.electionEvents, startMs, Math.min(endMs, startMs + waitMs));
  const accepted = soonAfter.findLast((event) => event.kind === "follows" && event.lead === leader);
  return accepted?.timeMs ?? startMs;
}
