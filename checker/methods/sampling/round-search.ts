/**
 * Looks for an execution that exceeds a limit on election rounds, if messages take time. Split votes can
 * then repeat, but such an execution is too long for a breadth-first search. So this one keeps, for each
 * shape of a state, the path with the most rounds. Random walks resume the best of those that are little tried.
 */

import { maxBy, memoize, uniq } from "es-toolkit";

import {
  withInvariantReductions,
  withoutStateSpaceReductions,
} from "#checker/core/exhaustive/reductions.ts";
import { recordSteps } from "#checker/core/exhaustive/traces/record-steps.ts";
import { claimViolation } from "#checker/core/findings/finding.ts";
import { selectProperties, type Method } from "#checker/core/findings/method.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import { isCollision } from "#checker/core/judge/collisions.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { Dice } from "#checker/methods/dice.ts";
import { startPath, type ClusterStep } from "#model/cluster/path.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { awaitsElectionMessage } from "#model/cluster/collisions.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { lastTerm } from "#model/raft/log.ts";

/** The search gives up after this many steps without a further round, which take a few seconds. */
const maxFruitlessSteps = 100_000;

export const roundSearch: Method<ClusterInvariant> = {
  name: "random-search",
  kind: "sample",
  scopes: ["scenario"],

  plan: (task) =>
    typeof task.setup.searchConfig.network.delay === "number"
      ? selectProperties(task, "counter").map((each) =>
          each.bound!.counter === "campaigns" ? [each] : [],
        )
      : [],

  async run({ setup: asked, properties }, limits) {
    const property = properties[0]!;
    const searchConfig = withoutStateSpaceReductions(
      withInvariantReductions(asked.searchConfig, property),
    );
    const setup = { ...asked, searchConfig };
    const cluster = createCluster(setup);
    const { path, states } = await walkToRound(cluster, property.bound!.max + 1, limits);
    if (path === null) return { findings: [], searches: [] };
    const { claim, reason } = findViolations(cluster, path, properties)[0]!;
    const finding = claimViolation(
      property,
      recordSteps({ ...setup, claim, reason }, cluster, path.steps),
    );
    const collisions = path.steps.filter((step) => isCollision(step, cluster)).length;
    const cause = `, because split votes can repeat if messages take time (${formatCountWithNoun(collisions, "timeout")} expired during an election)`;
    return {
      findings: [{ ...finding, violation: reason + (collisions > 1 ? cause : "") }],
      searches: [{ states, stopReason: null }],
    };
  },
};

/** Returns a path with this many rounds, or null if it gives up, and the number of states it has visited. */
async function walkToRound(cluster: ClusterTransitionSystem, wanted: number, limits: Limits) {
  const dice = new Dice(1);
  const { electionTick, members } = cluster.rules;
  const stepsPerRound = 3 * members.length * (electionTick + members.length);
  const saved = new Map([["", { path: startPath(cluster), rounds: 0, tries: 0 }]]);
  let [states, lastGain, most] = [0, 0, 0];
  while (states - lastGain < maxFruitlessSteps && (await limits.poll(states)) === null) {
    const from = maxBy([...saved.values()], ({ rounds, tries }) => rounds - Math.log2(1 + tries))!;
    from.tries += 1;
    const path = from.path.copy();
    const weigh = memoize((kind: string) => (kind === "collision" ? 10 : dice.pick([0.1, 1, 10])));
    for (let left = stepsPerRound; left > 0; left -= 1) {
      states += 1;
      const step = maxBy(
        path.listEnabled(),
        (each) => weigh(classifyStep(each)) * dice.drawFraction(),
      );
      if (step === undefined) break;
      path.push(step);
      const [old, next] = [step.before, step.after].map(
        ({ localStates }) => localStates[step.action.member - 1]!.node,
      );
      if (old!.role === next!.role && old!.term === next!.term) continue;
      const [rounds, shape] = [step.after.shared.campaigns, describeShape(step.after)];
      if (rounds === wanted) return { path, states };
      if (rounds > step.before.shared.campaigns) left = stepsPerRound;
      if (rounds > most) [most, lastGain] = [rounds, states];
      const known = saved.get(shape);
      if (rounds > (known?.rounds ?? -1)) saved.set(shape, { path: path.copy(), rounds, tries: 0 });
      // The timers of the known state may allow no further round.
      else if (rounds === known!.rounds && known !== from) known!.path = path.copy();
    }
  }
  return { path: null, states };
}

/** Returns the class of steps that share a weight. A timeout that would collide has its own. */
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
