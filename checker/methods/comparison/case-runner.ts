/**
 * Runs benchmark cases on one variant: a cluster boots, settles, meets the event, and is measured.
 *
 * The cluster must really have run before the event, because many changes act on what a member has learned
 * in the meantime. In tikv#8216, for example, a follower falls asleep after a heartbeat, and then misses the
 * first election after its leader's death. A cluster that merely begins with a dead leader shows no difference.
 */

import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import { listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { listDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { entriesAfter, lastIndex } from "#model/raft/log.ts";
import { isChangeValid, membershipOf } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { FollowerReturn, BenchmarkCase } from "./cases.ts";
import { measure, reachesMajority, type Outcome } from "./measure.ts";
import { combineHash, TimedCluster, type Protocol } from "./timed-cluster.ts";

/** A cluster that has settled. */
interface SettledCluster {
  readonly cluster: TimedCluster;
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
  readonly #protocol: Protocol;
  readonly #initial: readonly NodeState[];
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
    const rules = resolveSetupRules(setup);
    const { localStates } = createInitialState(rules, setup.scenario, setup.searchConfig);
    this.#initial = localStates.map(({ node }) => listDrawnNodes(node, rules.electionTick)[0]!);

    const steps = getVariantSteps(setup.variant);
    // Only the checked step gives its results the form that the model's have.
    const step = options.records ? steps.checked : steps.unchecked;
    this.#protocol = {
      rules,
      latency: options.latency,
      omitsReads: options.omitsReads,
      notices: rules.members.map((id) => listOwnInputs(rules, id, "notices")),
      step: (node, input) => {
        this.steps += 1;
        return step(node, input, rules);
      },
    };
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
  ): { readonly boot: SettledCluster; readonly outcome: Outcome } | null {
    const bootNumber = benchmarkCase.kind === "restartAll" ? number % sharedBoots : number;
    if (!this.#boots.has(bootNumber)) this.#boots.set(bootNumber, this.#boot(bootNumber));
    const boot = this.#boots.get(bootNumber)!;
    if (boot === null) return null;

    const cluster = boot.cluster.copy(combineHash(this.options.seed, number));
    const follower = boot.membersByRole[1]!;
    if (!applyEvent({ ...boot, cluster }, benchmarkCase)) return null;
    if (benchmarkCase.followerReturn !== undefined)
      bringBack(cluster, follower, benchmarkCase.followerReturn);
    if (!cluster.nodes.some((node) => reachesMajority(cluster, node))) return null;
    return { boot, outcome: measure(cluster, benchmarkCase.kind === "transfer" ? follower : null) };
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
    const { members, electionTick } = this.#protocol.rules;
    const { seed, records } = this.options;
    const cluster = new TimedCluster(this.#protocol, combineHash(seed, number), [...this.#initial]);
    if (records) cluster.recorded = [];

    const late = members[Math.floor(cluster.random(purposes.late) * members.length)]!;
    cluster.crash(late);
    cluster.restart(members.filter((id) => id !== late));
    while (cluster.elections.length === 0 && cluster.now < maxLateTimeouts * electionTick)
      cluster.wait(1);
    cluster.restart([late]);

    // A fixed wait would always meet a periodic timer in the same part of its period.
    const settledTicks = (2 + cluster.random(purposes.settled)) * electionTick;
    const lateBoot = cluster.now;
    const isSettled = (): boolean =>
      cluster.now >= Math.max(lateBoot, cluster.elections.at(-1)?.at ?? Infinity) + settledTicks &&
      cluster.listLeaders().length === 1;
    for (; !isSettled(); cluster.wait(1))
      if (cluster.now >= maxBootTimeouts * electionTick) return null;
    cluster.setClock(2 * maxBootTimeouts * electionTick);
    cluster.wait(cluster.random(purposes.start));

    const [leader] = cluster.listLeaders();
    if (leader === undefined) return null;
    const { voters = members } = this.setup.scenario;
    const rank = (id: NodeId) =>
      voters.includes(id) ? cluster.random(purposes.membersByRole, id) : 1;
    const others = members.filter((id) => id !== leader.id).sort((a, b) => rank(a) - rank(b));
    return { cluster, membersByRole: [leader.id, ...others] };
  }
}

/** Returns false if the event cannot happen, as when the leader refuses a membership change. */
function applyEvent(
  { cluster, membersByRole }: SettledCluster,
  { kind, roles, input }: BenchmarkCase,
): boolean {
  const { rules } = cluster.protocol;
  const [member, peer] = roles.map((role) => membersByRole[role]!) as [NodeId, NodeId | undefined];
  const leader = cluster.nodes[membersByRole[0]! - 1]!;

  switch (kind) {
    case "crash":
    case "isolate":
      cluster[kind](member);
      return true;
    case "cut":
      cluster.cut(member, peer!);
      return true;
    case "restart":
    case "restartAll":
      cluster.restart(kind === "restart" ? [member] : rules.members);
      return true;
    case "compact":
      for (const id of rules.members) cluster.compact(id);
      return true;
    case "input":
      return cluster.step(member, kind, { kind, ...input!, ...(peer && { peer }) }) !== null;
    case "write":
      return cluster.step(leader.id, "propose", { kind: "propose" }) !== null;
    case "transfer": {
      // A design may refuse transfers. Only one that the leader takes on can fail.
      const result = cluster.step(leader.id, kind, { kind: "transferLeader", to: member });
      if (result === null || result.error !== null) return false;
      return result.sent.length > 0 || !isJsonEqual(result.node, leader);
    }
    default: {
      const change = { kind, member };
      if (!isChangeValid(membershipOf(leader, rules), change)) return false;
      // If only one of two variants made the change, their clusters would differ in size, and not in quality.
      const { log } = cluster.step(leader.id, "change", { kind: "propose", change })!.node;
      return entriesAfter(log, lastIndex(leader.log)).some((entry) => entry.change !== undefined);
    }
  }
}

/** Lets a follower miss some writes, and then brings it back. */
function bringBack(cluster: TimedCluster, follower: NodeId, followerReturn: FollowerReturn): void {
  const [min, max] = followerReturn.timeouts;
  const timeouts = min + (max - min) * cluster.random(purposes.absence);
  const ticks = timeouts * cluster.protocol.rules.electionTick;
  // The writes come late, when a leader that needed this follower has noticed its absence.
  const pause = ticks / 8;
  cluster.wait(ticks - pause * followerReturn.writes);
  for (let left = followerReturn.writes; left > 0; left -= 1) {
    for (const { id } of cluster.listLeaders()) cluster.step(id, "propose", { kind: "propose" });
    cluster.wait(pause);
  }
  if (followerReturn.compacts) for (const { id } of cluster.listLeaders()) cluster.compact(id);
  cluster.reconnect();
  if (followerReturn.restarts) cluster.restart([follower]);
}
