/**
 * Keeps the scenario `rejoin` searchable for a module that sends or stores a few entries at a time. Its
 * follower lacks over a thousand entries, and a search would have to visit each of them in turn.
 */

import { runInNewContext } from "node:vm";

import { attempt, memoize } from "es-toolkit";

import { initialStatesByScenario, listScenarioMembers } from "#model/cluster/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { Dice } from "#checker/methods/dice.ts";
import { RecoveryAttempt } from "#checker/methods/recovery/attempt.ts";
import { ScheduleRunner } from "#checker/methods/sampling/runner.ts";
import { runWithoutCoverage } from "#checker/variants/coverage.ts";
import { loadVariantSteps } from "#checker/variants/load.ts";

/** In etcd, the logs of the followers have two lengths before a new leader's first entry. */
const maxLogLengths = 16;

/** An execution takes milliseconds. A step that never returns must not keep other variants from their checks. */
const maxProbeMs = 3000;

/** The entries that the follower lacks in the shorter scenario. */
const shortLag = 2;

/** Tests whether the logs have many lengths in one execution. A search reports the module's errors. */
function catchesUpSlowly(setup: ModelSetup): boolean {
  const lengths = new Set<number>();
  const { unchecked } = loadVariantSteps(setup.variant);
  const step: typeof unchecked = (node, input, rules) => {
    if (lastTerm(node.log) === setup.scenario.term && node.role !== "leader")
      lengths.add(lastIndex(node.log));
    return unchecked(node, input, rules);
  };
  function probe(): void {
    const runner = new ScheduleRunner({ setup, draw: 0 }, step, []);
    new RecoveryAttempt(runner, new Dice(1), runner.initial).countLostLeaders(8);
  }
  runWithoutCoverage(() =>
    attempt(() => void runInNewContext("probe()", { probe }, { timeout: maxProbeMs })),
  );
  return lengths.size > maxLogLengths;
}

const isKnownToBeSlow = memoize(catchesUpSlowly, {
  getCacheKey: ({ variant, scenario }) => JSON.stringify([variant.rules, scenario]),
});

/** Returns the model of `rejoin`, with a follower that is less far behind if it catches up slowly. */
export function shortenLongCatchUp(setup: ModelSetup): ModelSetup {
  const { variant, scenario } = setup;
  if (variant.rules.module === undefined || !isKnownToBeSlow(setup)) return setup;
  const members = listScenarioMembers(scenario).map(({ node, name }) => ({
    name,
    ...initialStatesByScenario.rejoin.member(node, scenario.term, resolveSetupRules(setup)),
  }));
  const last = Math.max(...members.map(({ log }) => log.at(-1)!.last)) - shortLag;
  const cluster = members.map((member) =>
    member.condition === "restarted"
      ? {
          ...member,
          log: [{ term: scenario.term, last }],
          commit: Math.min(last, members[0]!.commit),
        }
      : member,
  );
  const description = `As in rejoin, but the follower lacks only ${shortLag} entries, because the module catches up in small steps.`;
  return {
    ...setup,
    scenario: { ...scenario, name: `rejoin-${shortLag}-behind`, description, cluster },
  };
}
