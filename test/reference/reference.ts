/**
 * A second checker, to test the verdicts of `check`. It searches concrete states, and shares only
 * the model's steps. Its definitions were written from the Raft paper and the guide, and must not
 * be copied from checker/. It abstains where it cannot be sure.
 */

import { explore } from "./graph.ts";
import { invariants } from "./invariants.ts";
import { createModel, type Cluster, type ModelSetup } from "./model.ts";
import { isAllowedByOperator } from "./operator.ts";
import { decideProgress, toVerdict, type Answer } from "./progress.ts";

/** Answers each property that applies. It expands `maxStates` states, and twice as many for a write. */
export function decide(setup: ModelSetup, maxStates: number): Record<string, Answer> {
  const { initial, keyOf, listSuccessors } = createModel(setup);
  function listAllowed(cluster: Cluster) {
    const { next, isOpen } = listSuccessors(cluster);
    return { next: next.filter(({ step }) => isAllowedByOperator(setup, cluster, step)), isOpen };
  }
  const graph = explore([initial], keyOf, listAllowed, maxStates);
  // The guide defines no progress with power losses.
  const answers = setup.scenario.budgets.powerLosses ? {} : decideProgress(setup, graph, maxStates);
  for (const [name, { isViolated, isDoubtful }] of Object.entries(invariants)) {
    if (name === "LinearizableReads" && !setup.scenario.budgets.reads) continue;
    const holds = graph.open.length === 0 && !isDoubtful?.(graph);
    answers[name] = { verdict: toVerdict(isViolated(graph), holds) };
  }
  return answers;
}
