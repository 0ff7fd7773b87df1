/**
 * Reports the invariants that the write of `EventuallyCommitted` violates on its way. For example, a
 * module's leader may commit an index beyond the entry that it has just appended.
 *
 * The graph of the write uses the reductions for progress, which are not sound for invariants. It can
 * show a violation that no real execution has. We cannot simply drop such a false alarm, because a
 * search keeps only the first violation of each invariant, which may hide a real one. So we check that
 * invariant again with sound reductions.
 */

import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { concretizePath } from "#checker/core/exhaustive/traces/concretize.ts";
import { repeatSteps, withoutAbstraction } from "#checker/core/exhaustive/traces/progress-path.ts";
import { recordViolation } from "#checker/core/exhaustive/traces/record-steps.ts";
import {
  claimViolation,
  coversScope,
  isViolated,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { withFullStateObservation } from "#checker/core/properties/user-code/views.ts";
import { stepNode } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { Trace } from "#traces/format/documents.ts";
import { repeatConcretely, type WriteGraph } from "./write-graph.ts";

/**
 * Examines each invariant that the graph violates, the most severe first.
 *
 * @returns The violations that have a trace, and a suspicion for each that could be neither recorded
 *   nor dismissed. Either prevents a PASS.
 */
export async function findUnsafeWrites(
  writes: WriteGraph,
): Promise<{ violations: Finding[]; suspicions: Reason[] }> {
  const violations: Finding[] = [];
  const suspicions: Reason[] = [];
  for (const [i, invariant] of writes.invariants.entries()) {
    if (writes.explored.violations[i] === null) continue;

    const trace = await recordUnsafeWrite(writes, i);
    const finding = trace
      ? claimViolation(invariant, trace)
      : await searchExactly(writes, invariant);
    if (isViolated(finding)) violations.push(finding);
    else if (!coversScope(finding))
      suspicions.push({ kind: "unrecordedWrite", invariant: invariant.name });
  }
  return { violations, suspicions };
}

/** Records the graph's violation of the invariant with this index. Returns null if it is not real. */
async function recordUnsafeWrite(writes: WriteGraph, index: number): Promise<Trace | null> {
  const concrete = await repeatConcretely(writes, writes.explored.violations[index]!.path()[0]!);
  const violation = concrete?.explored.violations[index];
  if (!concrete || !violation) return null;

  // The terms of a member that has panicked may no longer be renumbered, so they depend on the path to
  // a state.
  const dependsOnPath = true;
  const rest = concretizePath(
    concrete.cluster,
    violation.path().slice(1),
    undefined,
    dependsOnPath,
  );
  if (rest === null) return null;

  // Replay the whole execution in the model that `replay` will use: without abstraction, and not
  // tracking the write.
  const setup = { ...writes.setup, searchConfig: withoutAbstraction(writes.setup.searchConfig) };
  const cluster = createReducedCluster(setup, stepNode);
  const path = repeatSteps(cluster, [...concrete.prefix, ...rest.steps])!;
  const invariant = writes.invariants[index]!;
  const [found] = findViolations(withFullStateObservation(cluster), path, [invariant]);
  return found === undefined ? null : recordViolation({ setup, cluster, path }, found);
}

/** The state limit of the search below. It only rules out a false alarm, so it gets a few seconds. */
const maxExactStates = 150_000;

/** Decides an invariant for a write at any time, with the reductions that are sound for it. */
async function searchExactly(
  { setup, limits }: WriteGraph,
  invariant: ClusterInvariant,
): Promise<Finding> {
  const problem = { scope: { kind: "scenario" }, setup, properties: [invariant] } as const;
  const { findings } = await invariantSearch.run(problem, limits.withinStates(maxExactStates));
  return findings[0]!;
}
