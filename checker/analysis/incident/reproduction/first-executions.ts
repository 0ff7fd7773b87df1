/**
 * Creates the executions without steps, from which a search begins. initial-state.ts has derived the
 * members' terms, votes and Raft logs. What remains is the time at which to start, and how long each
 * election timer has already run, which no line shows. The timers are set to fit the first lines.
 */

import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import type { InitialMemberSpec, Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { listSegmentLines, toNodeId, type LogSegment, type MemberIndex } from "./segments.ts";
import {
  GuidedExecution,
  isUpAndUnpaused,
  type GuidedExecutionContext,
} from "./guided-execution.ts";
import { rewindBeforeLatestClientWrites } from "./initial-logs.ts";
import { allowAllFaults, guidedSearchConfig } from "./search-model.ts";
import type { SegmentOrigin } from "./timing.ts";

type Specs = readonly InitialMemberSpec[];

/**
 * Returns the first executions, the likeliest first.
 *
 * @param rewindsWrites - Whether the leader's latest client writes are still to be replicated.
 */
export function createFirstExecutions(
  context: GuidedExecutionContext,
  rewindsWrites: boolean,
): GuidedExecution[] {
  const derived = context.scenario.cluster ?? [];
  const mustRewind = rewindsWrites || showsWriteInFlight(context.segment, derived);
  const untimed = mustRewind ? rewindBeforeLatestClientWrites(derived) : derived;

  // With all timers at zero, the deadlines show how far each timer must already have run.
  const trial = createExecution(context, untimed);
  const specs = untimed.map((spec, member) => fitFollowerTimer(spec, member, trial));
  return listLeaderTimers(specs, trial).map((each) => createExecution(context, each));
}

/**
 * Tests whether a client write was in flight at the start. A line that ignores a delayed MsgAppResp of
 * the leader's term shows that.
 */
function showsWriteInFlight(segment: LogSegment, specs: Specs): boolean {
  const leaderTerm = specs.find(({ role }) => role === "leader")?.term;
  return listSegmentLines(segment).some(
    ({ kind, fields }) =>
      kind === "lowerTerm" && fields.type === "MsgAppResp" && fields.messageTerm === leaderTerm,
  );
}

/** Advances a follower's timer until it has one tick to spare, but not beyond the end of its lease. */
function fitFollowerTimer(
  spec: InitialMemberSpec,
  member: MemberIndex,
  trial: GuidedExecution,
): InitialMemberSpec {
  const deadline = trial.findDeadline(member);
  const isTimerUnknown = spec.role === "follower" && spec.condition !== "restarted";
  if (!isTimerUnknown || deadline === null || deadline.spareTicks >= 1) return spec;

  const { electionTick } = trial.context.cluster.memberRules[member]!;
  return { ...spec, electionElapsed: Math.min(1 - deadline.spareTicks, electionTick) };
}

/**
 * A leader's timer wraps around at each check of its quorum, and no message resets it. If the leader's
 * first line depends on that timer, every value is tried. The first is the one that leaves no tick to spare.
 */
function listLeaderTimers(specs: Specs, trial: GuidedExecution): Specs[] {
  const leader = specs.findIndex(({ role }) => role === "leader");
  const firstKind = trial.getNextLine(leader)?.kind;
  if (firstKind !== "leaseNotExpired" && firstKind !== "quorumNotActive") return [specs];

  // Without timestamps, a member has any number of ticks to spare.
  const spareTicks = trial.findDeadline(leader)!.spareTicks;
  const tightest = Number.isFinite(spareTicks) ? -spareTicks : 0;
  const { electionTick } = trial.context.cluster.memberRules[leader]!;
  return Array.from({ length: electionTick }, (_, extra) => {
    const electionElapsed = modulo(tightest + extra, electionTick);
    return specs.with(leader, { ...specs[leader]!, electionElapsed });
  });
}

/** Unlike `%`, this is never negative. */
const modulo = (value: number, divisor: number): number => ((value % divisor) + divisor) % divisor;

function createExecution(context: GuidedExecutionContext, specs: Specs): GuidedExecution {
  const { cluster, timing, segment } = context;
  const scenario = { ...context.scenario, cluster: specs };
  const state = createInitialState(cluster.rules, allowAllFaults(scenario), guidedSearchConfig);
  const time = timing.begin(
    findOrigin(segment, context.scenario),
    state.localStates.map(isUpAndUnpaused),
  );
  return new GuidedExecution(context, scenario, state, time);
}

/** Decides how long before the segment's first line an execution starts. */
function findOrigin(segment: LogSegment, scenario: Scenario): SegmentOrigin {
  for (const [member, { restartLines }] of segment.members.entries()) {
    const line = restartLines.at(-1);
    if (line !== undefined) return { member, line, leadTicks: 0 };
  }

  const line = listSegmentLines(segment)[0]!;
  const member = segment.members.findIndex(({ lines }) => lines?.[0] === line);
  const electionTick =
    scenario.memberOverrides?.[toNodeId(member)]?.electionTick ?? scenario.electionTick;
  const specs = scenario.cluster ?? [];
  const leader = specs.find(({ role }) => role === "leader");

  // A pre-vote keeps the random timeout, so the first of a series may have to be a long one.
  if (leader === undefined && isLonePreCandidate(segment))
    return { member, line, leadTicks: electionTick };

  // If the cluster is healthy, a fault must silence the leader first. The longest timeout has
  // `2 * electionTick - 1` ticks, the last of which prints the line.
  const isHealthy = leader !== undefined && specs.every(({ term }) => term <= leader.term);
  const needsFault = isHealthy && line.kind !== "startedElectionForTransfer";
  return { member, line, leadTicks: needsFault ? 2 * electionTick - 2 : 1 };
}

/** Tests whether there is only one log, and it begins with a timeout that starts a pre-vote. */
function isLonePreCandidate({ members }: LogSegment): boolean {
  const [onlyLog, ...otherLogs] = members.flatMap(({ lines }) => (lines === null ? [] : [lines]));
  return otherLogs.length === 0 && onlyLog?.[1]?.kind === "becamePreCandidate";
}
