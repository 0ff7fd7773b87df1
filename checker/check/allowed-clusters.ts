/**
 * Finds a cluster that a module allows, if it rules out the one that a search prefers.
 *
 * For example, the transfer of the leadership is searched with two members, because that is cheapest. A
 * design that needs three must not escape that search, so it gets three. And a design whose third member
 * never leads gets the scenario rejoin with another leader. If no cluster is left, the check is UNKNOWN.
 */

import { attempt, range, union } from "es-toolkit";

import { findLoadedModule } from "#checker/core/variant-steps/loaded-module.ts";
import { Dice } from "#checker/methods/dice.ts";
import { drawStart } from "#checker/methods/sampling/starts.ts";
import { isStartAllowed } from "#checker/variants/design.ts";
import {
  initialStatesByScenario,
  listScenarioMembers,
  type InitialMemberSpec,
} from "#model/cluster/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { Question } from "./question.ts";

export const usualSize = 3;

/** Two members come last, because they survive no fault. */
const otherSizes = [3, 4, 5, 6, 7, 2];

/** Lists the sizes that a search may have, the best first. With `--members`, there is only that one. */
export const listSizes = ({ options }: Question, preferred: readonly number[]): number[] =>
  options.members === undefined ? union(preferred, otherSizes) : [options.members];

/** A design's `allowsStart` may take a third member for granted, and throw without it. */
export const isAllowed = (setup: ModelSetup): boolean =>
  setup.scenario.members >= usualSize
    ? isStartAllowed(setup)
    : attempt(() => isStartAllowed(setup))[1] === true;

/**
 * Returns the first form of a built-in scenario that the module allows: with its members in other roles, or
 * else with another size. If there is none, it returns the usual form, which obstacles.ts then reports.
 */
export function selectAllowedSetup(
  question: Question,
  build: (members: number) => ModelSetup,
): ModelSetup {
  const sizes = listSizes(question, [usualSize]);
  for (const size of sizes) {
    const setup = build(size);
    if (isAllowed(setup)) return setup;
    const rearranged = listArrangements(setup).find(isAllowed);
    if (rearranged !== undefined) return rearranged;
  }
  return build(sizes[0]!);
}

/** Returns the state of each member of a scenario. */
export function listMemberStates(setup: ModelSetup): readonly InitialMemberSpec[] {
  const { cluster, start, term } = setup.scenario;
  return (
    cluster ??
    listScenarioMembers(setup.scenario).map(({ node, name }) => ({
      name,
      ...initialStatesByScenario[start].member(node, term, resolveSetupRules(setup)),
    }))
  );
}

/** Passes the members' states around the cluster, in both directions. For three, those are all orders. */
function listArrangements(setup: ModelSetup): ModelSetup[] {
  const { name, members } = setup.scenario;
  const states = listMemberStates(setup);
  return [1, members - 1].flatMap((stride) =>
    range(members).map((shift) => {
      // The ID 0 stands for no member.
      const move = (id: number) => (id === 0 ? 0 : (((id - 1) * stride + shift) % members) + 1);
      const cluster = states.map((member, i) => {
        const state = states.find((_, j) => move(j + 1) === i + 1)!;
        return { ...state, name: member.name, vote: move(state.vote), lead: move(state.lead) };
      });
      const description = `As in ${name}, but the members have other roles, which the module allows.`;
      const scenario = { ...setup.scenario, name: `${name}-rearranged`, description, cluster };
      return { ...setup, scenario };
    }),
  );
}

/** The number of random initial states by which to judge whether a module allows a size. */
const probes = 50;

/**
 * Returns the sizes for a random search: the preferred ones if the module allows any of them, and otherwise
 * the first that it does allow. The search passes over excluded states, and reports the sizes that it ran.
 *
 * @param setup - The empty cluster from which a random search draws its initial states.
 */
export function selectSampledSizes(
  question: Question,
  setup: ModelSetup,
  preferred: readonly number[],
): readonly number[] {
  const { members } = question.options;
  if (members !== undefined) return [members];
  if (findLoadedModule(setup.variant.rules.module)?.design.allowsStart === undefined)
    return preferred;

  const dice = new Dice(1);
  const sampling = { setup, seed: 1, effort: 1, electionTicks: [setup.scenario.electionTick] };
  const first = listSizes(question, preferred).find((size) =>
    range(probes).some(() => isAllowed(drawStart({ ...sampling, sizes: [size] }, dice).setup)),
  );
  return first === undefined || preferred.includes(first) ? preferred : [first];
}
