/** Judges the steps of concrete states. It uses nothing of Node.js, so a page can run it. */

import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ClusterTransitionSystem, ClusterState } from "../../../model/cluster/system.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { readScenario } from "../../../traces/format/record.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";

/** A trace identifies a state by this many hexadecimal digits of the SHA-256 hash of its key. */
export const hashDigits = 12;

/** Describes how a step or its target state violates a property. Returns null if neither does. */
export function describeStepViolation(
  cluster: ClusterTransitionSystem,
  { checkState, checkTransition }: ClusterInvariant,
  before: ClusterState,
  after: ClusterState,
): string | null {
  const localStates = after.localStates.map((localState, processIndex) =>
    cluster.observe(processIndex, localState),
  );
  const stateViolation =
    checkState?.({ localStates, shared: cluster.observeShared(after.shared) }) ?? null;
  if (stateViolation !== null || checkTransition === null) return stateViolation;
  for (const [processIndex, observation] of localStates.entries()) {
    const earlier = before.localStates[processIndex];
    if (earlier === undefined || earlier === after.localStates[processIndex]) continue;
    const reason = checkTransition(cluster.observe(processIndex, earlier), observation);
    if (reason !== null) return reason;
  }
  return null;
}

/**
 * Finds the first violation of an invariant in an execution.
 *
 * @param states - The initial state and the state after each step.
 * @returns The claim of a trace and its wording, or null if there is no violation.
 */
export function findFirstViolation(
  cluster: ClusterTransitionSystem,
  property: ClusterInvariant,
  states: readonly ClusterState[],
): Pick<Trace, "claim" | "reason"> | null {
  for (const [i, after] of states.entries()) {
    const text = describeStepViolation(cluster, property, states[i - 1] ?? after, after);
    if (text === null) continue;
    const step = i === 0 ? null : i - 1;
    const claim = { kind: "counterexample", property: property.name, step } as const;
    if (property.kind === "user") return { claim, reason: text };
    // Built-in invariants know no names, so they write "member 2" for the second member.
    const members = new Set<string>();
    const reason = text.replaceAll(/\bmember (\d)\b/g, (_, number: string) => {
      const { name } = cluster.members[Number(number) - 1]!;
      members.add(name);
      return name;
    });
    return { claim: { ...claim, members: [...members].sort() }, reason };
  }
  return null;
}

/** Returns the model in which a trace was recorded. */
export function readSetup(trace: Trace): ModelSetup {
  const { variant, rules, network, bounds, reductions } = trace;
  return {
    variant: { name: variant, rules, description: "" },
    scenario: readScenario(trace),
    searchConfig: { network, bounds, reductions },
  };
}
