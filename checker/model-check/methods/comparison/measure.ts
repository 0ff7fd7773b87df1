/**
 * Measures a cluster after a benchmark case's event, as its clients would experience it. For example,
 * after the leader crashes: how long does a write take, and how many elections are needed?
 *
 * A request can hide the problem that we want to measure, because a write restarts replication and a
 * read sends heartbeats. So the run itself gets no requests, and each client works on its own copy of
 * the run. One client reads and one writes as soon as there is a leader. Two more do so once the
 * cluster is healthy again.
 */

import type { MemberStep } from "#model/cluster/concrete.ts";
import { incrementIndex, type NodeId } from "#model/raft/ids.ts";
import { lastIndex, logTermAt } from "#model/raft/log.ts";
import { listVotersAndLearners, membershipOf } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { hasQuorum } from "#model/raft/quorum.ts";
import type { Measure } from "./figures.ts";
import type { PairedRun } from "./paired-run.ts";

/** A time in election timeouts, or a count, and the run in which it was measured. */
interface Measurement {
  readonly value: number;
  readonly run: PairedRun;
}

export type Measurements = Readonly<Record<Measure, Measurement>>;

/** A client gives up after this many election timeouts, so no measured time exceeds it. */
export const maxWaitInTimeouts = 6;

/**
 * The shortest observation, in election timeouts. A randomized timer expires within two, and the rest
 * gives it time to have its effect.
 */
const minTimeouts = 2.3;

/**
 * Continues a run until the cluster has been healthy for an election timeout, and takes all
 * measurements.
 *
 * @param target - The member to which a leadership transfer has just been requested, if any.
 */
export function measure(run: PairedRun, target: NodeId | null): Measurements {
  const { electionTick } = run.rules;
  const start = run.now;
  const logEnds = new Map<number, number>();
  let early: Pick<Measurements, "read" | "write"> | undefined;
  let ticks = 0;
  let laggingTicks = 0;
  let healthyTicks = 0;

  const hasRecovered = () => ticks >= minTimeouts * electionTick && healthyTicks >= electionTick;
  for (; ticks < maxWaitInTimeouts * electionTick && !hasRecovered(); ticks += 1) {
    if (early === undefined && run.listLeaders().length > 0)
      early = measureReadAndWrite(run, start);
    run.wait(0.5);
    healthyTicks = isCaughtUp(run, logEnds) ? healthyTicks + 1 : 0;
    if (healthyTicks === 0) laggingTicks += 1;
    run.wait(0.5);
  }

  const late = measureReadAndWrite(run, run.now);
  // A target that loses its election cannot campaign again within a timeout. So a win within that time
  // is due to the transfer, and a later one is an ordinary election.
  const hasTransferSucceeded = run.elections.some(
    ({ winner, at }) => winner === target && at < start + electionTick,
  );
  const { read, write } = early ?? measureReadAndWrite(run, start);
  return {
    read,
    write,
    laterRead: late.read,
    laterWrite: late.write,
    catchUp: { value: laggingTicks / electionTick, run },
    elections: { value: run.elections.length - Number(hasTransferSucceeded), run },
    failedTransfers: { value: Number(target !== null && !hasTransferSucceeded), run },
    snapshots: { value: run.sentSnapshots, run },
  };
}

const measureReadAndWrite = (run: PairedRun, start: number) => ({
  read: run.variant.omitsReads
    ? { value: 0, run }
    : measureRequest(run.copy(), start, createReader),
  write: measureRequest(run.copy(), start, createWriter),
});

/**
 * Creates a client that calls `onServed` once its request succeeds. The returned function sends the
 * request to a leader, and returns true if the leader refuses it.
 */
type ClientFactory = (run: PairedRun, onServed: () => void) => (leader: NodeState) => boolean;

/**
 * Measures the time from `start` until a client is served. The client asks each new leader at once. It
 * retries at the next tick after a refusal, and otherwise after half an election timeout.
 */
function measureRequest(run: PairedRun, start: number, createClient: ClientFactory): Measurement {
  const { electionTick } = run.rules;
  const deadline = start + maxWaitInTimeouts * electionTick;
  let servedAt = Infinity;
  const ask = createClient(run, () => (servedAt = Math.min(servedAt, run.now)));

  const retryByTerm = new Map<number, number>();
  for (let tick = 0; servedAt === Infinity && run.now < deadline; tick += 1) {
    for (const leader of run.listLeaders()) {
      if (tick < (retryByTerm.get(leader.term) ?? 0)) continue;
      const wasRefused = ask(leader);
      retryByTerm.set(leader.term, tick + (wasRefused ? 1 : electionTick / 2));
    }
    run.wait(1, () => servedAt < Infinity);
  }
  return {
    value: servedAt < deadline ? (servedAt - start) / electionTick : maxWaitInTimeouts,
    run,
  };
}

export const isRefused = (request: MemberStep | null): boolean =>
  request?.call!.result.error !== null;

/**
 * A client that reads. It numbers its requests as etcd's server does (model/cluster/requests/reads.ts),
 * because the model could not otherwise reproduce the run as a trace.
 */
const createReader: ClientFactory = (run, onServed) => {
  const counts = run.members.map(() => 0);
  const askedTerms = new Set<number>();
  run.onStep = ({ node, readStates }) => {
    if (readStates?.some(({ context }) => context.startsWith(`${node.id}.`))) onServed();
  };
  return ({ id, term }) => {
    const isRetry = askedTerms.has(term);
    askedTerms.add(term);
    if (!isRetry || run.rules.repeatedRead !== "sameId") counts[id - 1]! += 1;
    const kind = isRetry ? "retryRead" : "read";
    return isRefused(run.take({ kind, member: id, context: `${id}.${counts[id - 1]}` }));
  };
};

/**
 * A client that writes. Entries have no payload in the model, so we identify the write by its position:
 * it is the next entry in the log of the leader that was asked.
 */
const createWriter: ClientFactory = (run, onServed) => {
  const asked: NodeState[] = [];
  run.onStep = ({ node: { id, commit, log } }) => {
    const isCommitted = (leader: NodeState): boolean =>
      commit > lastIndex(leader.log) &&
      logTermAt(log, incrementIndex(lastIndex(leader.log))) === leader.term;
    if (asked.some((leader) => leader.id === id && isCommitted(leader))) onServed();
  };
  return (leader) => {
    // Note the request before the step, because a single-voter cluster commits it in that very step.
    asked.push(leader);
    const hasRefused = isRefused(run.take({ kind: "propose", member: leader.id }));
    if (hasRefused) asked.pop();
    return hasRefused;
  };
};

/** Tests whether a member can reach a majority of the voters that it knows. */
export const reachesMajority = (run: PairedRun, node: NodeState): boolean =>
  hasQuorum(membershipOf(node, run.rules), (id) => run.areLinked(node.id, id));

/**
 * Tests whether a leader reaches a majority, and all members that it reaches follow it and have committed its log.
 *
 * @param logEnds - For each term, where its leader's log ended when it was first seen. A leader may keep
 *   appending entries of its own, and its followers would then never have all of them.
 */
function isCaughtUp(run: PairedRun, logEnds: Map<number, number>): boolean {
  return run.listLeaders().some((leader) => {
    if (!logEnds.has(leader.term)) logEnds.set(leader.term, lastIndex(leader.log));
    const logEnd = logEnds.get(leader.term)!;
    const isUpToDate = (id: NodeId): boolean => {
      const { lead, term, commit } = run.node(id);
      return lead === leader.id && term === leader.term && commit >= logEnd;
    };
    const members = listVotersAndLearners(membershipOf(leader, run.rules));
    return (
      members.every((id) => isUpToDate(id) || !run.areLinked(leader.id, id)) &&
      reachesMajority(run, leader)
    );
  });
}
