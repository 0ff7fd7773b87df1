/**
 * Looks for an execution that needs more election rounds than a limit allows, when messages take time
 * to arrive.
 *
 * A timeout can then *collide* with another member's election and split the vote, round after round.
 * But four such rounds take too many steps for a breadth-first search. So this search takes random
 * walks that favor collisions.
 *
 * To build on partial progress, it groups states by their *shape*, such as "a candidate, and a follower
 * with an older term". For each shape, it keeps the path with the most rounds as a *checkpoint*. Each
 * walk resumes a checkpoint that has many rounds and has been tried little.
 */

import { maxBy, memoize, uniq } from "es-toolkit";

import {
  withInvariantReductions,
  withoutStateSpaceReductions,
} from "#checker/core/exhaustive/reductions.ts";
import { recordSteps } from "#checker/core/exhaustive/traces/record-steps.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { claimViolation } from "#checker/core/findings/finding.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { isCollision } from "#checker/core/judge/collisions.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { Random } from "#checker/core/random.ts";
import { startPath, type ClusterStep, type Path } from "#model/cluster/path.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { awaitsElectionMessage } from "#model/cluster/timers/collisions.ts";
import { lastTerm } from "#model/raft/log.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";

/** The search gives up after this many steps without a further round, which take a few seconds. */
const maxFruitlessSteps = 100_000;

export const roundSearch: Method<ClusterInvariant> = {
  name: "random-search",
  kind: "sample",
  accepts: (property) => property.kind === "counter" && property.bound!.counter === "campaigns",
  nameGroup: ({ name }) => name,

  async run({ setup: asked, properties }, limits) {
    const property = properties[0]!;
    const searchConfig = withoutStateSpaceReductions(withInvariantReductions(asked, property));
    const setup = { ...asked, searchConfig };
    const cluster = createReducedCluster(setup);

    const walker = new RoundWalker(cluster, property.bound!.max + 1);
    const path = await walker.search(limits);
    if (path === null) return { findings: [], searches: [] };

    const { claim, reason } = findViolations(cluster, path, properties)[0]!;
    const trace = recordSteps({ ...setup, claim, reason }, cluster, path.steps);
    // Several pre-votes can precede the first round, but they are no split vote.
    const violation = property.bound!.max === 0 ? reason : explainRounds(reason, path, cluster);
    return {
      findings: [{ ...claimViolation(property, trace), violation }],
      searches: [{ states: walker.steps, stopReason: null }],
    };
  },
};

/** Adds the cause to the description of a violation, if several timeouts have collided with elections. */
function explainRounds(reason: string, path: Path, cluster: ClusterTransitionSystem): string {
  const collisions = path.steps.filter((step) => isCollision(step, cluster)).length;
  if (collisions <= 1) return reason;
  const timeouts = formatCountWithNoun(collisions, "timeout");
  return `${reason}, because split votes can repeat if messages take time (${timeouts} expired during an election)`;
}

interface Checkpoint {
  path: Path;
  readonly rounds: number;
  /** The number of walks that have begun here. */
  tries: number;
}

/** Each walk gives each class of steps a random one of these weights. Collisions always get the highest. */
const weights = [0.1, 1, 10];
const collisionWeight = 10;

class RoundWalker {
  /** The steps of all walks. */
  steps = 0;

  readonly #random = new Random(1);
  /** The checkpoint of each shape. */
  readonly #checkpoints = new Map<string, Checkpoint>();
  /** The most rounds so far, and the step at which they were reached. */
  #best = { rounds: 0, step: 0 };
  /** A walk ends if it takes this many steps without a further round. */
  readonly #stepsPerRound: number;

  constructor(
    cluster: ClusterTransitionSystem,
    readonly wantedRounds: number,
  ) {
    const { electionTick, members } = cluster.rules;
    // Roughly, every member ticks through three timeouts, and exchanges three messages with every other.
    this.#stepsPerRound = 3 * members.length * (electionTick + members.length);
    this.#checkpoints.set("initial", { path: startPath(cluster), rounds: 0, tries: 0 });
  }

  /** Returns a path with the wanted rounds, or null if it gives up. */
  async search(limits: Limits): Promise<Path | null> {
    // Prefer many rounds and few tries. Each doubling of the tries costs as much as one round.
    const score = ({ rounds, tries }: Checkpoint) => rounds - Math.log2(1 + tries);
    while (this.steps - this.#best.step < maxFruitlessSteps) {
      if ((await limits.poll(this.steps)) !== null) break;
      const from = maxBy([...this.#checkpoints.values()], score)!;
      from.tries += 1;
      const path = this.#walk(from);
      if (path !== null) return path;
    }
    return null;
  }

  /** Takes random steps for as long as new rounds keep coming. Returns the path if it gets enough of them. */
  #walk(from: Checkpoint): Path | null {
    const random = this.#random;
    const weigh = memoize((name: string) =>
      name === "collision" ? collisionWeight : random.pick(weights),
    );
    const drawPriority = (step: ClusterStep) => weigh(classifyStep(step)) * random.drawFraction();

    const path = from.path.copy();
    let lastStep = this.steps + this.#stepsPerRound;
    while (this.steps < lastStep) {
      this.steps += 1;
      const step = maxBy(path.listEnabled(), drawPriority);
      if (step === undefined) return null;
      path.push(step);
      if (!changesRoleOrTerm(step)) continue;

      const rounds = step.after.shared.campaigns;
      if (rounds === this.wantedRounds) return path;
      const beginsRound = rounds > step.before.shared.campaigns;
      // The step that begins a round counts as its first.
      if (beginsRound) lastStep = this.steps + this.#stepsPerRound - 1;
      if (rounds > this.#best.rounds) this.#best = { rounds, step: this.steps };
      this.#offer(path, step.after, from);
    }
    return null;
  }

  /** Makes a path the checkpoint of the shape in which it ends, unless the old checkpoint has more rounds. */
  #offer(path: Path, state: ClusterState, from: Checkpoint): void {
    const rounds = state.shared.campaigns;
    const shape = describeShape(state);
    const known = this.#checkpoints.get(shape);
    if (known === undefined || rounds > known.rounds) {
      this.#checkpoints.set(shape, { path: path.copy(), rounds, tries: 0 });
    } else if (rounds === known.rounds && known !== from) {
      // The old checkpoint's timers may allow no further round, so on a tie we take the new path.
      known.path = path.copy();
    }
  }
}

function changesRoleOrTerm({ action, before, after }: ClusterStep): boolean {
  const old = before.localStates[action.member - 1]!.node;
  const next = after.localStates[action.member - 1]!.node;
  return old.role !== next.role || old.term !== next.term;
}

/** Returns the class whose weight a step gets. Timeouts that would collide form a separate class. */
function classifyStep({ action, before }: ClusterStep): string {
  if (action.kind === "deliver") return action.message.type;
  if (!("fires" in action && action.fires)) return action.kind;
  return before.localStates.some(awaitsElectionMessage) ? "collision" : "timeout";
}

/** Describes which kinds of member a state has, as far as that decides whether another round can follow. */
function describeShape({ localStates }: ClusterState): string {
  const nodes = localStates.map(({ node }) => node);
  const kinds = nodes.map(({ role, term, log }) =>
    [
      role,
      nodes.some((other) => other.term > term),
      nodes.some((other) => lastTerm(other.log) > lastTerm(log)),
    ].join(),
  );
  return uniq(kinds).sort().join();
}
