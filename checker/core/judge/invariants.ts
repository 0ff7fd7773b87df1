/** Runs the definitions of invariants over a concrete execution. A page can run it too. */

import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { Party } from "#traces/format/party.ts";
import { formatBreach, type Breach } from "#checker/core/properties/breach.ts";
import { History } from "#checker/core/properties/history.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";

/** The first violation of an invariant. `claim.step` is null if the initial state violates it. */
export interface Violation extends Pick<Trace, "claim" | "reason"> {
  readonly invariant: ClusterInvariant;
  readonly parties: readonly Party[];
}

/**
 * Returns the first violation of each invariant that an execution violates, earliest first.
 *
 * @param cluster - For a user's invariant, it must observe the full state.
 */
export function findViolations(
  cluster: Pick<ClusterTransitionSystem, "members" | "pastNodes" | "observe" | "observeShared">,
  { initial, steps }: { readonly initial: ClusterState; readonly steps: readonly ClusterStep[] },
  invariants: readonly ClusterInvariant[],
): Violation[] {
  const violations: Violation[] = [];
  let state = initial;
  let observed = state.localStates.map((member, i) => cluster.observe(i, member));
  let history = History.begin(invariants, observed, cluster.pastNodes);

  function judgeStep(step: number | null, earlier: typeof observed): void {
    const present = { localStates: observed, shared: cluster.observeShared(state.shared) };
    for (const invariant of invariants) {
      if (violations.some((known) => known.invariant === invariant)) continue;
      const { checkState, checkTransition, history: rule } = invariant;
      const fromPast = rule && history.violations.get(rule);
      // If the present state shows the same conflict, name the members in which one can see it.
      let breach = rule && fromPast === undefined ? null : (checkState?.(present) ?? null);
      for (const [i, after] of observed.entries())
        if (after !== earlier[i]) breach ??= checkTransition?.(earlier[i]!, after) ?? null;
      breach ??= fromPast ?? null;
      if (breach !== null) violations.push(describeViolation(cluster, invariant, step, breach));
    }
  }

  judgeStep(null, observed);
  for (const [index, { action, sent, after }] of steps.entries()) {
    if (violations.length === invariants.length) break;
    const earlier = observed;
    observed = after.localStates.map((member, i) =>
      member === state.localStates[i] ? earlier[i]! : cluster.observe(i, member),
    );
    state = after;
    history = history.extend(
      observed.map((member, i) => ({
        before: earlier[i]!,
        after: member,
        sent: member.id === action.member ? sent : [],
      })),
    );
    judgeStep(index, earlier);
  }
  return violations;
}

function describeViolation(
  cluster: Pick<ClusterTransitionSystem, "members">,
  invariant: ClusterInvariant,
  step: number | null,
  breach: Breach | string,
): Violation {
  const claim = { kind: "counterexample", property: invariant.name, step } as const;
  const members = new Set<string>();
  const reason = formatBreach(breach, (id) => {
    const { name } = cluster.members[id - 1]!;
    members.add(name);
    return name;
  });
  const parties = typeof breach === "string" ? [] : breach.parties;
  if (invariant.kind === "user") return { invariant, claim, reason, parties };
  return { invariant, claim: { ...claim, members: [...members].sort() }, reason, parties };
}
