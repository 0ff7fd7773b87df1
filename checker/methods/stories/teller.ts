/**
 * Tells stories to one variant: a cluster boots, settles, meets the events, and is measured.
 *
 * The cluster must really have run before the events, because many changes act on what a member has learned
 * in the meantime. In tikv#8216, for example, a follower falls asleep after a heartbeat, and then misses the
 * first election after its leader's death. A cluster that merely begins with a dead leader shows no difference.
 */

import { sortBy } from "es-toolkit";

import { watchDifferences } from "#checker/core/variant-steps/compare-steps.ts";
import { listChangedRules } from "#checker/core/variant-steps/base-rules.ts";
import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import { createInitialState } from "#model/cluster/initial-state.ts";
import { listDrawnNodes } from "#model/cluster/open-timeouts.ts";
import { listOwnInputs } from "#model/cluster/own-inputs.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { entriesAfter, lastIndex } from "#model/raft/log.ts";
import { isChangeValid, membershipOf } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { measure, reachesMajority, type Outcome, type Transfer } from "./measure.ts";
import type { Story, StoryEvent } from "./stories.ts";
import { mix, TimedCluster, type Protocol } from "./timed-cluster.ts";

/** A run up to some point of its story. */
interface Scene {
  readonly cluster: TimedCluster;
  /** The member that has each role. */
  readonly cast: readonly NodeId[];
  readonly transfers: readonly Transfer[];
  readonly departure: Departure;
  /** The steps of the boot, if the run is recorded. */
  readonly bootSteps: number;
}

/** The latest part of a run in which the variant has taken a step that its base would not have taken. */
type Departure = "none" | "boot" | "story";

interface Run extends Pick<Scene, "cast" | "departure" | "bootSteps"> {
  /** Null if an event cannot happen, or if the events leave no majority. */
  readonly outcome: Outcome | null;
  /** The roles that led at the second event. If those differ, "b crashes" means two things in two runs. */
  readonly leaders: string;
}

/** In election timeouts: how long a boot waits for its first leader without the late member, and in all. */
const [maxLateTimeouts, maxBootTimeouts] = [3, 30];

/** A cold start forgets nearly all of the boot, so its many runs can share this many boots. */
const sharedBoots = 32;

/** What a random number decides. The lower numbers are the IDs of members, for their clocks and links. */
const purposes = { late: 101, settled: 102, cast: 103, start: 104, range: 105, gap: 106 };

export class Teller {
  /** The steps of all runs so far. */
  steps = 0;
  readonly #protocol: Protocol;
  readonly #initial: readonly NodeState[];
  readonly #boots = new Map<number, Scene | null>();
  #lastOpening: { readonly key: readonly unknown[]; readonly scene: Scene | null } | undefined;
  #departure: Departure = "none";

  /**
   * @param setup - Its scenario must be a cluster with empty disks.
   * @param options - The mean latency is in ticks. A teller that `records` is slow, and notes each step.
   */
  constructor(
    readonly setup: ModelSetup,
    private readonly options: { seed: number; latency: number; records?: boolean },
  ) {
    const rules = resolveSetupRules(setup);
    const { localStates } = createInitialState(rules, setup.scenario, setup.searchConfig);
    this.#initial = localStates.map(({ node }) => listDrawnNodes(node, rules.electionTick)[0]!);

    const steps = getVariantSteps(setup.variant);
    const watched = watchDifferences(steps, () => (this.#departure = "story"));
    // A changed rule may act outside the steps, as that for the ticks of a restart does.
    const isWatched = steps.base !== null && listChangedRules(setup.variant).length === 0;
    this.#protocol = {
      rules,
      latency: options.latency,
      notices: rules.members.map((id) => listOwnInputs(rules, id, "notices")),
      step: (node, input) => {
        this.steps += 1;
        // Only the checked step gives its results the form that the model's have.
        if (options.records) return steps.checked(node, input, rules);
        if (!isWatched) this.#departure = "story";
        return (this.#departure === "story" ? steps.unchecked : watched)(node, input, rules);
      },
    };
  }

  /**
   * Returns null if the cluster does not settle, or the first event cannot happen.
   *
   * @param number - Selects the random numbers. Runs of two variants with the same number have the same luck.
   * @throws PanicError if a member panics.
   */
  tell(story: Story, number: number): Run | null {
    const opening = this.#open(story, number);
    if (opening === null) return null;
    const { cast, bootSteps } = opening;
    const leaders = opening.cluster.listLeaders().map(({ id }) => cast.indexOf(id));

    const scene = story.second === undefined ? opening : this.#play(opening, story.second.event);
    const mayServe = scene?.cluster.nodes.some((node) => reachesMajority(scene.cluster, node));
    this.#departure = (scene ?? opening).departure;
    const outcome = scene && mayServe ? measure(scene.cluster.copy(), scene.transfers) : null;
    return { outcome, cast, bootSteps, leaders: leaders.sort().join(), departure: this.#departure };
  }

  /** Tests whether this cluster has never settled in its boots so far, although that of `other` does. */
  isStuckUnlike(other: Teller): boolean {
    if ([...this.#boots.values()].some((scene) => scene !== null)) return false;
    return [...this.#boots.keys()].some((number) => other.#boot(number) !== null);
  }

  /** Runs a story up to its second event. */
  #open({ first, second }: Story, number: number): Scene | null {
    const key = [first, second?.gap, number];
    if (this.#lastOpening?.key.every((part, i) => part === key[i])) return this.#lastOpening.scene;

    const boot = first.kind === "restartAll" ? number % sharedBoots : number;
    if (!this.#boots.has(boot)) this.#boots.set(boot, this.#boot(boot));
    const booted = this.#boots.get(boot)!;
    let scene = booted && this.#play(booted, first, mix(this.options.seed, number));
    if (scene !== null && second !== undefined) {
      const { ranges, meanwhile = [] } = second.gap;
      const [min, max] = ranges[Math.floor(scene.cluster.random(purposes.range) * ranges.length)]!;
      const timeouts = min + (max - min) * scene.cluster.random(purposes.gap);
      const ticks = timeouts * this.#protocol.rules.electionTick;
      // What happens meanwhile comes late, when a new leader is more likely to have been elected.
      const pause = ticks / 8;
      scene.cluster.wait(ticks - pause * meanwhile.length);
      for (const kind of meanwhile) {
        applyEvent(scene, { kind, roles: [] });
        scene.cluster.wait(pause);
      }
      scene = { ...scene, departure: this.#departure };
    }
    this.#lastOpening = { key, scene };
    return scene;
  }

  /** Returns a copy of the scene after an event, or null if that cannot happen. */
  #play(before: Scene, event: StoryEvent, seed?: number): Scene | null {
    const scene = { ...before, cluster: before.cluster.copy(seed) };
    this.#departure = before.departure;
    if (!applyEvent(scene, event)) return null;
    const transfer = { at: scene.cluster.now, target: scene.cast[event.roles[0]!]! };
    const transfers = event.kind === "transfer" ? [...scene.transfers, transfer] : scene.transfers;
    return { ...scene, transfers, departure: this.#departure };
  }

  /**
   * One member boots only once the others have a leader. A member that wins every election would otherwise
   * never be a follower, as member 1 does in scylladb#30099.
   */
  #boot(number: number): Scene | null {
    const { members, electionTick } = this.#protocol.rules;
    const { seed, records } = this.options;
    const cluster = new TimedCluster(this.#protocol, mix(seed, number), [...this.#initial]);
    if (records) cluster.recorded = [];
    this.#departure = "none";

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
    const rank = (id: NodeId) => (voters.includes(id) ? cluster.random(purposes.cast, id) : 1);
    const others = members.filter((id) => id !== leader.id).sort((a, b) => rank(a) - rank(b));
    const departure = this.#departure === "none" ? "none" : "boot";
    const bootSteps = cluster.recorded?.length ?? 0;
    return { cluster, cast: [leader.id, ...others], transfers: [], departure, bootSteps };
  }
}

/** Returns false if the event cannot happen now, as when it is a request that no leader takes. */
function applyEvent({ cluster, cast }: Scene, { kind, roles, input }: StoryEvent): boolean {
  const { rules } = cluster.protocol;
  const [member, peer] = roles.map((role) => cast[role]!) as [NodeId, NodeId | undefined];
  const leader = sortBy(cluster.listLeaders(), ["term"]).at(-1);

  switch (kind) {
    case "crash":
    case "isolate":
      if (cluster.down.includes(member)) return false;
      cluster[kind](member);
      return true;
    case "cut":
      if (cluster.down.includes(member)) return false;
      cluster.cut(member, peer!);
      return true;
    case "heal":
    case "rejoin":
      cluster.heal();
      if (kind === "rejoin") cluster.restart([member]);
      return true;
    case "restart":
    case "restartAll":
      cluster.restart(kind === "restart" ? [member] : cluster.listRunning());
      return true;
    case "compact":
      for (const id of rules.members) cluster.compact(id);
      return true;
    case "input":
      return cluster.step(member, kind, { kind, ...input!, ...(peer && { peer }) }) !== null;
    case "write":
      if (leader !== undefined) cluster.step(leader.id, "propose", { kind: "propose" });
      return leader !== undefined;
    case "transfer":
      if (leader === undefined || leader.id === member) return false;
      cluster.step(leader.id, kind, { kind: "transferLeader", to: member });
      return true;
    default: {
      const change = { kind, member };
      if (leader === undefined || !isChangeValid(membershipOf(leader, rules), change)) return false;
      // If only one of two variants made the change, their clusters would differ in size, and not in quality.
      const { log } = cluster.step(leader.id, "change", { kind: "propose", change })!.node;
      return entriesAfter(log, lastIndex(leader.log)).some((entry) => entry.change !== undefined);
    }
  }
}
