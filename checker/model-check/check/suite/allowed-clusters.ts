/**
 * Finds a cluster that a module allows, if it rules out the one that a search prefers.
 *
 * For example, the transfer of the leadership is searched with two members, because that is cheapest. A
 * design that needs three must not escape that search, so it gets three. And a design whose third member
 * never leads gets the scenario rejoin with another leader. If no cluster is left, the check is UNKNOWN.
 */

import { attempt, intersection, range, union } from "es-toolkit";

import { findLoadedModule } from "#checker/core/variant-steps/loaded-module.ts";
import { Random } from "#checker/core/random.ts";
import { drawStart } from "#checker/model-check/methods/sampling/starts.ts";
import { buildModel, rearrangedSuffix } from "#checker/model-check/options/setup.ts";
import { isStartAllowed } from "#checker/model-check/modules/declarations/design.ts";
import { initialStatesByScenario } from "#model/cluster/scenarios/built-in-states.ts";
import { listScenarioMembers, type InitialMemberSpec } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { noNode } from "#model/raft/ids.ts";
import type { CheckRequest } from "#checker/model-check/check/check-request.ts";

export const usualSize = 3;

/** The sizes to fall back on, in order. Two members come last, because they survive no fault. */
const otherSizes = [3, 4, 5, 6, 7, 2];

/** Lists the sizes that a search may have, the best first. With `--members`, there is only that one. */
const listSizes = ({ options }: CheckRequest, preferred: readonly number[]): number[] =>
  options.members === undefined ? union(preferred, otherSizes) : [options.members];

/**
 * Tests whether a module allows an initial state. Its `allowsStart` may assume three to five
 * members, and throw for other sizes. For those, an exception counts as "not allowed".
 */
export function isAllowed(setup: ModelSetup): boolean {
  const { members } = setup.scenario;
  const isExpected = members >= usualSize && members <= 5;
  return isExpected ? isStartAllowed(setup) : attempt(() => isStartAllowed(setup))[1] === true;
}

/**
 * Returns the first form of a built-in scenario that the module allows: with its members in other roles, or
 * else with another size. If there is none, it returns the usual form, which skip-reasons.ts then reports.
 */
export function selectAllowedSetup(
  request: CheckRequest,
  build: (members: number) => ModelSetup,
): ModelSetup {
  const sizes = listSizes(request, [usualSize]);
  for (const size of sizes) {
    const setup = build(size);
    if (isAllowed(setup)) return setup;
    const rearranged = listArrangements(setup).find(isAllowed);
    if (rearranged !== undefined) return rearranged;
  }
  return build(sizes[0]!);
}

/**
 * Rearranges a scenario as the suite does, if the user has given the name that the output shows,
 * such as "rejoin-rearranged".
 */
export function selectArrangement(setup: ModelSetup, named: unknown): ModelSetup {
  if (typeof named !== "string" || !named.endsWith(rearrangedSuffix)) return setup;
  return listArrangements(setup).find(isAllowed) ?? setup;
}

/** Returns the state of each member of a scenario. */
export function listMemberStates(setup: ModelSetup): readonly InitialMemberSpec[] {
  const { cluster, start, term } = setup.scenario;
  if (cluster !== undefined) return cluster;
  return listScenarioMembers(setup.scenario).map(({ node, name }) => {
    const state = initialStatesByScenario[start].member(node, term, resolveSetupRules(setup));
    // A restart forgets the leader, and a trace that still names one is invalid.
    return { name, ...state, lead: state.condition === "restarted" ? noNode : state.lead };
  });
}

/**
 * Lists the forms of a scenario in which the members' states are rotated, in both directions. For
 * three members, those are all permutations.
 */
function listArrangements(setup: ModelSetup): ModelSetup[] {
  const { name, members } = setup.scenario;
  const states = listMemberStates(setup);
  return [1, members - 1].flatMap((stride) =>
    range(members).map((shift) => {
      const move = (id: number) =>
        id === noNode ? id : (((id - 1) * stride + shift) % members) + 1;
      const cluster = states.map((member, i) => {
        const state = states.find((_, j) => move(j + 1) === i + 1)!;
        return { ...state, name: member.name, vote: move(state.vote), lead: move(state.lead) };
      });
      const description = `As in ${name}, but the members have other roles, which the module allows.`;
      const scenario = { ...setup.scenario, name: name + rearrangedSuffix, description, cluster };
      return { ...setup, scenario };
    }),
  );
}

/** The number of random initial states by which to judge whether a module allows a size. */
const probes = 50;

/**
 * Like {@link listSizes}, but without the sizes for which the module allows no initial state,
 * unless that leaves none.
 */
export function listAllowedSizes(request: CheckRequest, preferred: readonly number[]): number[] {
  const sizes = listSizes(request, preferred);
  if (sizes.length === 1) return sizes;
  const allowed = intersection(sizes, probeSizes(request.variant));
  return allowed.length > 0 ? allowed : sizes;
}

const probeSizes = memoizeByObject((variant: RaftVariant): number[] =>
  otherSizes.filter((size) => allowsSize(variant, size)),
);

/** Tests whether a module allows some initial state with so many members. */
export function allowsSize(variant: RaftVariant, size: number): boolean {
  if (findLoadedModule(variant.rules.module)?.design.allowsStart === undefined) return true;
  const setup = buildModel(variant, { scenario: "bootstrap" });
  const electionTicks = [setup.scenario.electionTick];
  const sampling = { setup, seed: 1, effort: 1, electionTicks, sizes: [size] };
  const random = new Random(1);
  return range(probes).some(() => isAllowed(drawStart(sampling, random).setup));
}

/**
 * Returns the sizes for a random search: the preferred ones if the module allows any of them, and otherwise
 * the first that it does allow. The search passes over excluded states, and reports the sizes that it ran.
 */
export function selectSampledSizes(
  request: CheckRequest,
  preferred: readonly number[],
): readonly number[] {
  const first = listAllowedSizes(request, preferred)[0]!;
  return request.options.members === undefined && preferred.includes(first) ? preferred : [first];
}
