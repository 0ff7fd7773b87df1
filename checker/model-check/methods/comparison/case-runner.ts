/**
 * Runs benchmark cases on one variant: a cluster boots, settles, meets the event, and is measured.
 *
 * The cluster must really have run before the event, because many changes act on what a member has learned
 * in the meantime. In tikv#8216, for example, a follower falls asleep after a heartbeat, and then misses the
 * first election after its leader's death. A cluster that merely begins with a dead leader shows no difference.
 */

import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import { drawInitialTimeouts } from "#checker/model-check/methods/timeout-draws.ts";
import { ConcreteCluster } from "#model/cluster/concrete.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { runsAfter, lastIndex } from "#model/raft/log.ts";
import { isChangeValid, membershipOf } from "#model/raft/membership.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { FollowerReturn, BenchmarkCase } from "./cases.ts";
import { measure, reachesMajority, isRefused, type Measurements } from "./measure.ts";
import { combineHash, PairedRun, type ComparedVariant } from "./paired-run.ts";

/** A cluster that has settled. */
interface SettledCluster {
  readonly run: PairedRun;
  /** The member that has each role. */
  readonly membersByRole: readonly NodeId[];
}

/** In election timeouts: how long a boot waits for its first leader without the late member, and in all. */
const [maxLateTimeouts, maxBootTimeouts] = [3, 30];

/** A cold start forgets nearly all of the boot, so its many runs can share this many boots. */
const sharedBoots = 32;

/** What a random number decides. The lower numbers are the IDs of members, for their clocks and links. */
const purposes = { late: 101, settled: 102, membersByRole: 103, start: 104, absence: 106 };

export class CaseRunner {
  /** The steps of all runs so far. */
  steps = 0;
  readonly #protocol: ComparedVariant;
  readonly #initial: readonly Member[];
  readonly #boots = new Map<number, SettledCluster | null>();

  /**
   * @param setup - Its scenario must be a cluster with empty disks.
   * @param options - The mean latency is in ticks. A runner that `records` is slow, and notes each step.
   */
  constructor(
    readonly setup: ModelSetup,
    private readonly options: {
      seed: number;
      latency: number;
      records?: boolean;
      omitsReads?: boolean;
    },
  ) {
    const steps = getVariantSteps(setup.variant);
    // Only the checked step gives its results the form that those of a trace have.
    const step = options.records ? steps.checked : steps.unchecked;
    const cluster = new ConcreteCluster(setup, (node, input, rules) => {
      this.steps += 1;
      return step(node, input, rules);
    });
    this.#protocol = { cluster, latency: options.latency, omitsReads: options.omitsReads };
    this.#initial = drawInitialTimeouts(cluster.initial.localStates, 0, cluster.rules);
  }

  /**
   * Returns null if the cluster does not settle, the event cannot happen, or it leaves no majority.
   *
   * @param number - Selects the random numbers. Runs of two variants with the same number have the same luck.
   * @throws PanicError if a member panics.
   */
  runCase(
    benchmarkCase: BenchmarkCase,
    number: number,
  ): { readonly boot: SettledCluster; readonly outcome: Measurements } | null {
    const bootNumber = benchmarkCase.kind === "restartAll" ? number % sharedBoots : number;
    if (!this.#boots.has(bootNumber)) this.#boots.set(bootNumber, this.#boot(bootNumber));
    const boot = this.#boots.get(bootNumber)!;
    if (boot === null) return null;

    const run = boot.run.copy(combineHash(this.options.seed, number));
    const follower = boot.membersByRole[1]!;
    if (!applyEvent({ ...boot, run }, benchmarkCase)) return null;
    if (benchmarkCase.followerReturn !== undefined)
      bringBack(run, follower, benchmarkCase.followerReturn);
    if (!run.members.some(({ node }) => reachesMajority(run, node))) return null;
    return { boot, outcome: measure(run, benchmarkCase.kind === "transfer" ? follower : null) };
  }

  /** Tests whether this cluster has never settled in its boots so far, although that of `other` does. */
  isStuckUnlike(other: CaseRunner): boolean {
    if ([...this.#boots.values()].some((boot) => boot !== null)) return false;
    return [...this.#boots.keys()].some((number) => other.#boot(number) !== null);
  }

  /**
   * One member boots only once the others have a leader. A member that wins every election would otherwise
   * never be a follower, as member 1 does in scylladb#30099.
   */
  #boot(number: number): SettledCluster | null {
    const { members, electionTick } = this.#protocol.cluster.rules;
    const { seed, records } = this.options;
    let run = new PairedRun(this.#protocol, combineHash(seed, number), this.#initial);
    if (records) run.recorded = [];

    const late = members[Math.floor(run.random(purposes.late) * members.length)]!;
    run.take({ kind: "crash", member: late });
    run.restart(members.filter((id) => id !== late));
    while (run.elections.length === 0 && run.now < maxLateTimeouts * electionTick) run.wait(1);
    run.restart([late]);

    // A fixed wait would always meet a periodic timer in the same part of its period.
    const settledTicks = (2 + run.random(purposes.settled)) * electionTick;
    const lateBoot = run.now;
    const isSettled = (): boolean =>
      run.now >= Math.max(lateBoot, run.elections.at(-1)?.at ?? Infinity) + settledTicks &&
      run.listLeaders().length === 1;
    for (; !isSettled(); run.wait(1)) if (run.now >= maxBootTimeouts * electionTick) return null;
    run = run.copyAt(2 * maxBootTimeouts * electionTick);
    run.wait(run.random(purposes.start));

    const [leader] = run.listLeaders();
    if (leader === undefined) return null;
    const { voters = members } = this.setup.scenario;
    const rank = (id: NodeId) => (voters.includes(id) ? run.random(purposes.membersByRole, id) : 1);
    const others = members.filter((id) => id !== leader.id).sort((a, b) => rank(a) - rank(b));
    return { run, membersByRole: [leader.id, ...others] };
  }
}

/** Returns false if the event cannot happen, as when the leader refuses a membership change. */
function applyEvent(
  { run, membersByRole }: SettledCluster,
  { kind, roles, input }: BenchmarkCase,
): boolean {
  const { rules } = run;
  const [member, peer] = roles.map((role) => membersByRole[role]!) as [NodeId, NodeId | undefined];
  const leader = run.node(membersByRole[0]!);

  switch (kind) {
    case "crash":
    case "isolate":
      return run.take({ kind, member }) !== null;
    case "cut":
      return run.take({ kind, member, link: { to: peer!, oneWay: false } }) !== null;
    case "restart":
    case "restartAll":
      run.restart(kind === "restart" ? [member] : rules.members);
      return true;
    case "compact":
      for (const id of rules.members) run.take({ kind: "compact", member: id });
      return true;
    case "input":
      return run.take({ kind, member, ...input!, ...(peer && { peer }) }) !== null;
    case "write":
      return run.take({ kind: "propose", member: leader.id }) !== null;
    case "transfer": {
      // A design may refuse transfers. Only one that the leader takes on can fail.
      const step = run.take({ kind, member: leader.id, to: member });
      if (isRefused(step)) return false;
      return step!.sent.length > 0 || !isJsonEqual(step!.member.node, leader);
    }
    default: {
      const change = { kind, member };
      if (!isChangeValid(membershipOf(leader, rules), change)) return false;
      // If only one of two variants made the change, their clusters would differ in size, and not in quality.
      const { log } = run.take({ kind: "change", member: leader.id, change })!.member.node;
      return runsAfter(log, lastIndex(leader.log)).some((entry) => entry.change !== undefined);
    }
  }
}

/** Lets a follower miss some writes, and then brings it back. */
function bringBack(run: PairedRun, follower: NodeId, followerReturn: FollowerReturn): void {
  const [min, max] = followerReturn.timeouts;
  const timeouts = min + (max - min) * run.random(purposes.absence);
  const ticks = timeouts * run.rules.electionTick;
  // The writes come late, when a leader that needed this follower has noticed its absence.
  const pause = ticks / 8;
  run.wait(ticks - pause * followerReturn.writes);
  for (let left = followerReturn.writes; left > 0; left -= 1) {
    for (const { id } of run.listLeaders()) run.take({ kind: "propose", member: id });
    run.wait(pause);
  }
  if (followerReturn.compacts)
    for (const { id } of run.listLeaders()) run.take({ kind: "compact", member: id });
  if (followerReturn.kind === "isolate") run.take({ kind: "heal", member: follower });
  if (followerReturn.restarts) run.restart([follower]);
}
