/**
 * Measures a cluster at the end of a case, as a client would.
 *
 * A request can cure what was wrong: a write wakes replication, and a read sends heartbeats. So the run itself
 * gets no request, and each client has a copy of it. One reads and one writes as soon as there is a leader to
 * ask. Two more do so once the cluster is calm again.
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

/** After this many election timeouts, a client gives up. No time that is measured exceeds it. */
export const maxWaitInTimeouts = 6;

/** A run lasts until every timer that was running at the last event has expired, and has had its effect. */
const minTimeouts = 2.3;

/** @param target - The member to which a transfer has just been requested, if any. */
export function measure(run: PairedRun, target: NodeId | null): Measurements {
  const { electionTick } = run.rules;
  const start = run.now;
  const logEnds = new Map<number, number>();
  let early: Pick<Measurements, "read" | "write"> | undefined;
  let [ticks, laggingTicks, calmTicks] = [0, 0, 0];

  const isCalm = () => ticks >= minTimeouts * electionTick && calmTicks >= electionTick;
  for (; ticks < maxWaitInTimeouts * electionTick && !isCalm(); ticks += 1) {
    if (early === undefined && run.listLeaders().length > 0) early = serveBoth(run, start);
    run.wait(0.5);
    calmTicks = isCaughtUp(run, logEnds) ? calmTicks + 1 : 0;
    if (calmTicks === 0) laggingTicks += 1;
    run.wait(0.5);
  }

  const late = serveBoth(run, run.now);
  // A target that loses its election cannot campaign again within a timeout.
  const isHandedOver = run.elections.some(
    ({ winner, at }) => winner === target && at < start + electionTick,
  );
  const { read, write } = early ?? serveBoth(run, start);
  return {
    read,
    write,
    laterRead: late.read,
    laterWrite: late.write,
    catchUp: { value: laggingTicks / electionTick, run },
    elections: { value: run.elections.length - Number(isHandedOver), run },
    failedTransfers: { value: Number(target !== null && !isHandedOver), run },
    snapshots: { value: run.sentSnapshots, run },
  };
}

const serveBoth = (run: PairedRun, start: number) => ({
  read: run.protocol.omitsReads ? { value: 0, run } : serve(run.copy(), start, createReader),
  write: serve(run.copy(), start, createWriter),
});

/** Returns a function that asks a leader, and then tells whether that has refused. */
type ClientFactory = (run: PairedRun, onServed: () => void) => (leader: NodeState) => boolean;

/** Asks each leader at once. It asks again at the next tick if it is refused, or else after half a timeout. */
function serve(run: PairedRun, start: number, createClient: ClientFactory): Measurement {
  const { electionTick } = run.rules;
  const deadline = start + maxWaitInTimeouts * electionTick;
  let servedAt = Infinity;
  const ask = createClient(run, () => (servedAt = Math.min(servedAt, run.now)));

  const retryByTerm = new Map<number, number>();
  for (let tick = 0; servedAt === Infinity && run.now < deadline; tick += 1) {
    for (const leader of run.listLeaders()) {
      if (tick < (retryByTerm.get(leader.term) ?? 0)) continue;
      retryByTerm.set(leader.term, tick + (ask(leader) ? 1 : electionTick / 2));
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

/** It names its requests as etcd's server does (model/cluster/requests/reads.ts), so that the model can repeat them. */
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

/** Writes have no contents, so a write is the next entry that its leader appends. */
const createWriter: ClientFactory = (run, onServed) => {
  const asked: NodeState[] = [];
  run.onStep = ({ node: { id, commit, log } }) => {
    const isCommitted = (leader: NodeState): boolean =>
      commit > lastIndex(leader.log) &&
      logTermAt(log, incrementIndex(lastIndex(leader.log))) === leader.term;
    if (asked.some((leader) => leader.id === id && isCommitted(leader))) onServed();
  };
  return (leader) => {
    // The request is noted before the step, because a sole voter commits in that very step.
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
