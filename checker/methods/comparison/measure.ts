/**
 * Measures a cluster at the end of a case, as a client would.
 *
 * A request can cure what was wrong: a write wakes replication, and a read sends heartbeats. So the run itself
 * gets no request, and each client has a copy of it. One reads and one writes as soon as there is a leader to
 * ask. Two more do so once the cluster is calm again.
 */

import { incrementIndex, type NodeId } from "#model/raft/ids.ts";
import { lastIndex, termAt } from "#model/raft/log.ts";
import { listVotersAndLearners, membershipOf } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { hasQuorum } from "#model/raft/quorum.ts";
import type { Measure } from "./figures.ts";
import type { TimedCluster } from "./timed-cluster.ts";

/** A time in election timeouts, or a count, and the run in which it was measured. */
interface Measurement {
  readonly value: number;
  readonly cluster: TimedCluster;
}

export type Outcome = Readonly<Record<Measure, Measurement>>;

/** After this many election timeouts, a client gives up. No time that is measured exceeds it. */
export const maxWaitInTimeouts = 6;

/** A run lasts until every timer that was running at the last event has expired, and has had its effect. */
const minTimeouts = 2.3;

/** @param target - The member to which a transfer has just been requested, if any. */
export function measure(cluster: TimedCluster, target: NodeId | null): Outcome {
  const { electionTick } = cluster.protocol.rules;
  const start = cluster.now;
  const logEnds = new Map<number, number>();
  let early: Pick<Outcome, "read" | "write"> | undefined;
  let [ticks, laggingTicks, calmTicks] = [0, 0, 0];

  const isCalm = () => ticks >= minTimeouts * electionTick && calmTicks >= electionTick;
  for (; ticks < maxWaitInTimeouts * electionTick && !isCalm(); ticks += 1) {
    if (early === undefined && cluster.listLeaders().length > 0) early = serveBoth(cluster, start);
    cluster.wait(0.5);
    calmTicks = isCaughtUp(cluster, logEnds) ? calmTicks + 1 : 0;
    if (calmTicks === 0) laggingTicks += 1;
    cluster.wait(0.5);
  }

  const late = serveBoth(cluster, cluster.now);
  // A target that loses its election cannot campaign again within a timeout.
  const isHandedOver = cluster.elections.some(
    ({ winner, at }) => winner === target && at < start + electionTick,
  );
  const { read, write } = early ?? serveBoth(cluster, start);
  return {
    read,
    write,
    laterRead: late.read,
    laterWrite: late.write,
    catchUp: { value: laggingTicks / electionTick, cluster },
    elections: { value: cluster.elections.length - Number(isHandedOver), cluster },
    failedTransfers: { value: Number(target !== null && !isHandedOver), cluster },
    snapshots: { value: cluster.sentSnapshots, cluster },
  };
}

const serveBoth = (cluster: TimedCluster, start: number) => ({
  read: cluster.protocol.omitsReads
    ? { value: 0, cluster }
    : serve(cluster.copy(), start, createReader),
  write: serve(cluster.copy(), start, createWriter),
});

/** Returns a function that asks a leader, and then tells whether that has refused. */
type ClientFactory = (
  cluster: TimedCluster,
  onServed: () => void,
) => (leader: NodeState) => boolean;

/** Asks each leader at once. It asks again at the next tick if it is refused, or else after half a timeout. */
function serve(cluster: TimedCluster, start: number, createClient: ClientFactory): Measurement {
  const { electionTick } = cluster.protocol.rules;
  const deadline = start + maxWaitInTimeouts * electionTick;
  let servedAt = Infinity;
  const ask = createClient(cluster, () => (servedAt = Math.min(servedAt, cluster.now)));

  const retryByTerm = new Map<number, number>();
  for (let tick = 0; servedAt === Infinity && cluster.now < deadline; tick += 1) {
    for (const leader of cluster.listLeaders()) {
      if (tick < (retryByTerm.get(leader.term) ?? 0)) continue;
      retryByTerm.set(leader.term, tick + (ask(leader) ? 1 : electionTick / 2));
    }
    cluster.wait(1, () => servedAt < Infinity);
  }
  return {
    value: servedAt < deadline ? (servedAt - start) / electionTick : maxWaitInTimeouts,
    cluster,
  };
}

/** It names its requests as etcd's server does (model/cluster/requests/reads.ts), so that the model can repeat them. */
const createReader: ClientFactory = (cluster, onServed) => {
  const counts = cluster.nodes.map(() => 0);
  const askedTerms = new Set<number>();
  cluster.onStep = ({ node, readStates }) => {
    if (readStates?.some(({ context }) => context.startsWith(`${node.id}.`))) onServed();
  };
  return ({ id, term }) => {
    const isRetry = askedTerms.has(term);
    askedTerms.add(term);
    if (!isRetry || cluster.protocol.rules.repeatedRead !== "sameId") counts[id - 1]! += 1;
    const input = { kind: "readIndex", context: `${id}.${counts[id - 1]}` } as const;
    return cluster.step(id, isRetry ? "retryRead" : "read", input)?.error !== null;
  };
};

/** Writes have no contents, so a write is the next entry that its leader appends. */
const createWriter: ClientFactory = (cluster, onServed) => {
  const asked: NodeState[] = [];
  cluster.onStep = ({ node: { id, commit, log } }) => {
    const isCommitted = (leader: NodeState): boolean =>
      commit > lastIndex(leader.log) &&
      termAt(log, incrementIndex(lastIndex(leader.log))) === leader.term;
    if (asked.some((leader) => leader.id === id && isCommitted(leader))) onServed();
  };
  return (leader) => {
    // The request is noted before the step, because a sole voter commits in that very step.
    asked.push(leader);
    const isRefused = cluster.step(leader.id, "propose", { kind: "propose" })?.error !== null;
    if (isRefused) asked.pop();
    return isRefused;
  };
};

/** Tests whether a member can reach a majority of the voters that it knows. */
export const reachesMajority = (cluster: TimedCluster, node: NodeState): boolean =>
  hasQuorum(membershipOf(node, cluster.protocol.rules), (id) => cluster.areLinked(node.id, id));

/**
 * Tests whether a leader reaches a majority, and all members that it reaches follow it and have committed its log.
 *
 * @param logEnds - For each term, where its leader's log ended when it was first seen. A leader may keep
 *   appending entries of its own, and its followers would then never have all of them.
 */
function isCaughtUp(cluster: TimedCluster, logEnds: Map<number, number>): boolean {
  return cluster.listLeaders().some((leader) => {
    if (!logEnds.has(leader.term)) logEnds.set(leader.term, lastIndex(leader.log));
    const logEnd = logEnds.get(leader.term)!;
    const isUpToDate = (id: NodeId): boolean => {
      const { lead, term, commit } = cluster.nodes[id - 1]!;
      return lead === leader.id && term === leader.term && commit >= logEnd;
    };
    const members = listVotersAndLearners(membershipOf(leader, cluster.protocol.rules));
    return (
      members.every((id) => isUpToDate(id) || !cluster.areLinked(leader.id, id)) &&
      reachesMajority(cluster, leader)
    );
  });
}
