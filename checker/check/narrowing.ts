/** Finds a smaller question that is likely to be answered, after a limit has stopped a check. */

import { isEqual } from "es-toolkit";

import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import type { Property } from "../properties/properties.ts";
import { UsageError } from "../usage-error.ts";
import type { Question } from "./methods/method.ts";
import { countFaults, estimateExactSearch } from "./methods/reductions.ts";
import { untimedProof } from "./methods/untimed.ts";
import { planRuns } from "./order.ts";
import { resolveQuestions } from "./questions.ts";

/** Changes to options. A field that is undefined returns to its default. */
type OptionChanges = { readonly [Name in keyof ModelOptions]?: ModelOptions[Name] | undefined };

/** Sets an option to `limit` if the setup exceeds it. */
const atMost = (name: keyof ModelOptions, value: unknown, limit: number): OptionChanges =>
  typeof value === "number" && value > limit ? { [name]: limit } : {};

const limitFaults = ({ scenario: { budgets }, searchConfig }: ModelSetup, limit: number) => ({
  ...atMost("loss", searchConfig.network.loss, limit),
  ...atMost("crashes", budgets.crashes, limit),
  ...atMost("restarts", budgets.restarts, limit),
  ...atMost("partitions", budgets.partitions, limit),
  ...atMost("heals", budgets.heals, limit),
  ...atMost("proposals", budgets.proposals, limit),
});

const withTicks = ({ scenario }: ModelSetup, ticks: number): OptionChanges =>
  scenario.electionTick > ticks ? { electionTimeout: undefined, electionTick: ticks } : {};

/** The ways to make a question smaller, starting with those that change its meaning least. */
const narrowingSteps: readonly ((setup: ModelSetup) => OptionChanges)[] = [
  () => ({ maxEntries: undefined, noReduction: undefined }),
  () => ({ skew: undefined }),
  ({ searchConfig }) => atMost("delay", searchConfig.network.delay, 0),
  ({ scenario }) => atMost("members", scenario.members, 5),
  (setup) => limitFaults(setup, 1),
  ({ scenario }) => atMost("members", scenario.members, 3),
  () => ({ order: undefined, dup: undefined, transfers: undefined }),
  () => ({ compactions: undefined, reconfigurations: undefined }),
  (setup) => withTicks(setup, 5),
  () => ({ delay: undefined, network: undefined }),
  ({ scenario }) => atMost("proposals", scenario.budgets.proposals, 0),
  () => ({ loss: undefined }),
  (setup) => withTicks(setup, 3),
  ({ scenario: { budgets } }) => ({
    ...atMost("partitions", budgets.partitions, 0),
    ...atMost("heals", budgets.heals, 0),
  }),
  ({ scenario }) => atMost("restarts", scenario.budgets.restarts, 0),
  (setup) => limitFaults(setup, 0),
];

/**
 * Returns options under which the properties are likely to be decided within the default time
 * limit. They are the given options if those are already small enough, and otherwise the result of
 * the fewest narrowing steps that suffice, or of all steps.
 */
export function narrowOptions(
  variant: string,
  given: ModelOptions,
  properties: readonly Property[],
): ModelOptions {
  let options = given;
  let questions = resolveQuestions(variant, options, properties);
  for (const narrow of narrowingSteps) {
    const large = questions.findLast((question) => !isLikelyToFinish(question));
    if (large === undefined) break;
    const narrowed = { ...options, ...narrow(large.setup) } as ModelOptions;
    if (isEqual(narrowed, options)) continue;
    try {
      questions = resolveQuestions(variant, narrowed, properties);
      options = narrowed;
    } catch (error) {
      // The step does not apply, for example because a scenario file fixes the number of members.
      if (!(error instanceof UsageError)) throw error;
    }
  }
  return options;
}

/** The number of faults with which the proof without tick counters takes seconds, by cluster size. */
const provableFaults = [0, 0, 4, 4, 1, 1, 0, 0];

function isLikelyToFinish(question: Question): boolean {
  const { setup, anyNetwork, properties } = question;
  const { members, electionTick } = setup.scenario;
  if (anyNetwork !== null) return members <= 5 && anyNetwork.maxEntries <= (members > 3 ? 2 : 3);
  if (estimateExactSearch(setup) !== "long") return true;
  const faults = countFaults(setup);
  const { delay, order, skew } = setup.searchConfig.network;
  if (delay === 0) {
    const isSmall =
      members <= 3 && electionTick <= 5 && faults === 0 && order === "fifo" && skew === 1;
    // The invariants, and the rules of etcd 3.1, need several times as many states.
    const isEtcd31 = setup.variant.rules.wording === "3.1";
    return isSmall && !isEtcd31 && properties.every(({ kind }) => kind === "progress");
  }
  const provable =
    planRuns(question).find(({ method }) => method === untimedProof)?.properties ?? [];
  return (
    setup.variant.rules.preVote &&
    faults <= provableFaults[members]! &&
    properties.every((property) => provable.includes(property))
  );
}
