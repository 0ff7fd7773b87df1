/** Random walks of the checker's machine, over variants, scenarios and regimes as a seed has them. */

import { createStateMachine } from "../../../checker/check/concretize.ts";
import { resolveSetup } from "../../../checker/check/setup.ts";
import { actionsOf } from "../../checker/searches/exploring.ts";
import { createSeededRandom } from "../../../checker/check/simulate.ts";
import { createReducedCluster } from "../../../model/reductions/compose.ts";
import type { Budgets, ConfigOverrides } from "../../../model/cluster/config.ts";
import type { Rules } from "../../../model/raft/rules.ts";
import { scenarioNames, scenarios, clusterSettingsOf } from "../../../model/cluster/scenarios.ts";
import type { ScenarioName } from "../../../model/cluster/scenarios.ts";
import type { Variant } from "../../../model/cluster/variants.ts";
import { etcd34Rules } from "../../../model/cluster/variants.ts";
import { shortened } from "./shortened.ts";
import { watched } from "./lowered.ts";
import type { Execution } from "./lowered.ts";

const many: Budgets = {
  crashes: 6,
  restarts: 6,
  partitions: 4,
  heals: 4,
  soloCampaigns: 20,
  proposals: 30,
  transfers: 6,
};

const regimes: readonly ConfigOverrides[] = [
  { delay: "sync" },
  { delay: 0, loss: 4 },
  { delay: 1, order: "any", loss: 6, dup: 4 },
  { delay: "async", skew: "async", order: "any", loss: 30, dup: 30 },
];

/** The library takes pre-votes without leases too; no server asks that of it. */
export const preVoteAlone: Variant = {
  name: "etcd-3.4+prevote+no-check-quorum",
  description: "Pre-vote without check-quorum.",
  rules: { ...etcd34Rules, checkQuorum: false, preVote: true },
  caughtBy: null,
};

export interface Walked {
  readonly execution: Execution;
  readonly rules: Rules;
}

/** Where clients read, the model may count no ticks, but the library does: members.ts walks there. */
const walkedScenarios = scenarioNames.filter((name) => name !== "reads");

/** The walk of a seed; the same for the same variant. `scenario`: null: as the seed has it. */
export function walkOf(
  variant: Variant,
  seed: number,
  steps: number,
  scenario: ScenarioName | null = null,
): Walked {
  const random = createSeededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
  const drawn = pick(walkedScenarios);
  const name = scenario ?? drawn;
  const isReplaced = scenarios.some((one) => one.name === name && one.steps !== undefined);
  const question = resolveSetup("etcd-3.4", {
    scenario: name,
    members: pick([3, 3, 5]) + (isReplaced ? 1 : 0),
    electionTick: pick([2, 3, 5, 10]),
    budgets: pick<Partial<Budgets>>([{}, many, many]),
    regime: { ...pick(regimes), maxCampaigns: null },
  });
  const set = {
    ...question.scenario,
    oneEntryPerAppend: pick([false, true]),
    targets: [1, 2, 3, 4, 5],
  };
  const rules = {
    ...variant.rules,
    ...clusterSettingsOf(set),
    maxInflight: pick([256, 256, 1, 2]),
  };
  const asked = createReducedCluster(variant.name, rules, set, question.regime);
  const short = { ...asked, initial: [shortened(asked.initial[0])] } as const;
  const { machine, execution } = watched(createStateMachine(short));
  const actions = actionsOf(machine, seed, steps);
  return { execution: execution(`${variant.name} from ${set.name}, seed ${seed}`, actions), rules };
}
