/**
 * Runs benchmark cases (cases.ts) on one variant. Each run boots a cluster, waits until it has a stable
 * leader, applies the case's event, such as a crash of that leader, and measures the consequences.
 *
 * The cluster must really have run before the event, because many variants act on what a member has
 * learned in the meantime. In tikv#8216, for example, a follower hibernates after a heartbeat, and then
 * misses the first election after its leader crashes. A cluster that simply began with a dead leader
 * would not show that.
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

/** A cluster that has booted, and has kept one leader for at least two election timeouts. */
interface SettledCluster {
  readonly run: PairedRun;
  /** The IDs of the members, indexed by role: first the leader, and then the others in random order. */
  readonly membersByRole: readonly NodeId[];
}

/** How long a boot waits for its first leader before it starts the last member anyway. */
const maxLateTimeouts = 3;
/** After this many election timeouts without a stable leader, the boot has failed. */
const maxBootTimeouts = 30;

/**
 * Restarting all members erases nearly every effect of the boot, so the runs of that case save time by
 * sharing this many boots.
 */
const sharedBoots = 32;

/**
 * The keys for `PairedRun.random`, one for each random decision. They begin above 100 because the
 * members' IDs are the keys for clocks and links.
 */
const purposes = { late: 101, settled: 102, membersByRole: 103, start: 104, absence: 106 };

export class CaseRunner {
  /** The steps of all runs so far. */
  steps = 0;
  readonly #comparedVariant: ComparedVariant;
  readonly #initial: readonly Member[];
  readonly #boots = new Map<number, SettledCluster | null>();

  /**
   * @param setup - Its scenario must be a cluster with empty disks.
   * @param options - `latency` is the mean message delay, in ticks. `records` keeps every step for a
   *   trace, which is slow. `omitsReads` is for a variant that does not support reads.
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
    // To record a trace, we need the step function that checks the module's contract. Only its results
    // have the same form as those in a trace.
    const step = options.records ? steps.checked : steps.unchecked;
    const cluster = new ConcreteCluster(setup, (node, input, rules) => {
      this.steps += 1;
      return step(node, input, rules);
    });
    this.#comparedVariant = { cluster, latency: options.latency, omitsReads: options.omitsReads };
    this.#initial = drawInitialTimeouts(cluster.initial.localStates, 0, cluster.rules);
  }

  /**
   * Runs a case once, and measures the result.
   *
   * @param number - The number of the run, which selects its random choices. Two variants that are run
   *   with the same number get the same timeouts and latencies.
   * @returns Null if the run cannot be compared: the cluster gets no stable leader, the event cannot
   *   happen, or no majority is left after it.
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

  /** Tests whether every boot so far has failed, although `other` succeeds in one of the same boots. */
  isStuckUnlike(other: CaseRunner): boolean {
    if ([...this.#boots.values()].some((boot) => boot !== null)) return false;
    return [...this.#boots.keys()].some((number) => other.#boot(number) !== null);
  }

  /**
   * Boots a cluster, and runs it until its leader is stable. Returns null if that takes too long.
   *
   * One random member starts only after the others have elected a leader. Otherwise, a member that wins
   * every election would never be tested as a follower, as with member 1 in scylladb#30099.
   */
  #boot(number: number): SettledCluster | null {
    const { members, electionTick } = this.#comparedVariant.cluster.rules;
    const { seed, records } = this.options;
    let run = new PairedRun(this.#comparedVariant, combineHash(seed, number), this.#initial);
    if (records) run.recorded = [];

    const late = members[Math.floor(run.random(purposes.late) * members.length)]!;
    run.take({ kind: "crash", member: late });
    run.restart(members.filter((id) => id !== late));
    while (run.elections.length === 0 && run.now < maxLateTimeouts * electionTick) run.wait(1);
    run.restart([late]);

    // The wait has a random length. With a fixed one, the event would always hit a periodic timer at
    // the same point of its period.
    const settledTicks = (2 + run.random(purposes.settled)) * electionTick;
    const lateBoot = run.now;
    const isSettled = (): boolean =>
      run.now >= Math.max(lateBoot, run.elections.at(-1)?.at ?? Infinity) + settledTicks &&
      run.listLeaders().length === 1;
    while (!isSettled()) {
      if (run.now >= maxBootTimeouts * electionTick) return null;
      run.wait(1);
    }
    // Two variants may need different times to boot. Random choices depend on the time, so we move both
    // clocks to the same value.
    run = run.copyAt(2 * maxBootTimeouts * electionTick);
    run.wait(run.random(purposes.start));

    const [leader] = run.listLeaders();
    if (leader === undefined) return null;
    const { voters = members } = this.setup.scenario;
    // The voters get their roles in random order. A member outside the configuration comes last.
    const rank = (id: NodeId) => (voters.includes(id) ? run.random(purposes.membersByRole, id) : 1);
    const others = members.filter((id) => id !== leader.id).sort((a, b) => rank(a) - rank(b));
    return { run, membersByRole: [leader.id, ...others] };
  }
}

/** Applies a case's event. Returns false if it cannot happen, as when the leader refuses a transfer. */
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
      // A variant may refuse transfers by design. We measure only a transfer that the leader has acted
      // on.
      const step = run.take({ kind, member: leader.id, to: member });
      if (isRefused(step)) return false;
      return step!.sent.length > 0 || !isJsonEqual(step!.member.node, leader);
    }
    default: {
      const change = { kind, member };
      if (!isChangeValid(membershipOf(leader, rules), change)) return false;
      // Require that the leader has appended the change. If only one of the two variants did, we would
      // be comparing clusters of different sizes.
      const { log } = run.take({ kind: "change", member: leader.id, change })!.member.node;
      return runsAfter(log, lastIndex(leader.log)).some((entry) => entry.change !== undefined);
    }
  }
}

/** Lets a crashed or isolated follower miss some writes, and then restarts or reconnects it. */
function bringBack(run: PairedRun, follower: NodeId, followerReturn: FollowerReturn): void {
  const [min, max] = followerReturn.timeouts;
  const timeouts = min + (max - min) * run.random(purposes.absence);
  const ticks = timeouts * run.rules.electionTick;
  // The writes come at the end of the absence, so that the leader has had time to notice it.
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
