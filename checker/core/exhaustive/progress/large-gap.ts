/**
 * Shows where a search has lost track of a distance between terms or log indexes.
 *
 * To stay finite, a search treats all long distances between two numbers as one _large gap_ (see
 * model/reductions/gaps.ts). It cannot follow a number that moves into such a gap, as when a leader
 * lowers `next` by one for a follower that is 1,000 entries behind. The property then stays undecided,
 * and the user needs to know which field that was, and how it came to move.
 */

import type { SearchSnapshot } from "#checker/core/exhaustive/search-snapshot.ts";
import { concretizeExecution } from "#checker/core/exhaustive/traces/progress-path.ts";
import { recordSteps } from "#checker/core/exhaustive/traces/record-steps.ts";
import { hasReason, type Finding } from "#checker/core/findings/finding.ts";
import { describeReason, type Reason } from "#checker/core/findings/reasons.ts";
import { findShortestPath } from "#checker/core/graph/paths.ts";
import {
  listDistinctNumbersInFields,
  logIndexFieldNames,
  mapNumericFields,
  termFieldNames,
} from "#model/cluster/keys/numbered-fields.ts";
import { listEnabledSteps, type ClusterStep } from "#model/cluster/path.ts";
import { listScenarioMembers } from "#model/cluster/scenarios/scenarios.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { findRelabeling } from "#model/system/successors.ts";
import { findJsonDifference, stripLeadingDot } from "#traces/util/json-diff.ts";

/** Adds the member, the field and the execution to a finding that a large gap has left undecided. */
export function locateLargeGap(finding: Finding, search: SearchSnapshot): Finding {
  if (finding.verdict !== "undecided" || !hasReason(finding, "largeGap")) return finding;
  const entry = findEntryIntoGap(search);
  if (entry === null) return finding;

  const { setup, cluster, path, place } = entry;
  const addPlace = (reason: Reason): Reason =>
    reason.kind === "largeGap" ? { ...reason, place } : reason;
  const [first, ...others] = finding.reasons;
  const located = { ...finding, reasons: [addPlace(first), ...others.map(addPlace)] } as const;
  if (first.kind !== "largeGap" || finding.trace !== undefined) return located;

  const claim = { kind: "walk", property: finding.property.name } as const;
  const header = { ...setup, claim, reason: describeReason(located.reasons[0]) };
  return { ...located, trace: recordSteps(header, cluster, path.steps) };
}

/** Examining a state means computing its steps again, so we examine only this many. */
const maxExaminedStates = 20_000;

/** Returns the shortest execution whose last step enters a large gap. No earlier step can then be spurious. */
const findEntryIntoGap = memoizeByObject((search: SearchSnapshot) => {
  const { cluster, explored } = search;
  const entersGap = ({ after }: ClusterStep) =>
    findRelabeling(cluster, after)?.boundHit === "largeGap";

  const count = Math.min(explored.states - explored.frontier, maxExaminedStates);
  for (let state = 0; state < count; state += 1) {
    const steps = listEnabledSteps(cluster, explored.stateAt(state));
    const step = steps.find(entersGap);
    if (step === undefined) continue;

    const stem = findShortestPath(explored.graph!, (each) => each === state)!;
    const execution = concretizeExecution(search, { kind: "finite", path: stem });
    if (execution === null) return null;

    // A renumbered state and its concrete state list their steps in the same order.
    const last = execution.path.listEnabled()[steps.indexOf(step)];
    const field = findFieldWithNewNumber(step);
    if (last === undefined || field === null) return null;
    execution.path.push(last);
    const { name } = listScenarioMembers(search.setup.scenario)[last.action.member - 1]!;
    return { ...execution, place: { member: name, field } };
  }
  return null;
});

/**
 * Returns the path of a field, such as "node.progress[1].next", to which a step gives a new term or
 * index.
 */
function findFieldWithNewNumber({ action, before, after, sent }: ClusterStep): string | null {
  const messages = Object.fromEntries(sent.map((message) => [message.type, message]));
  const result = { node: after.localStates[action.member - 1]!.node, ...messages };

  for (const fields of [logIndexFieldNames, termFieldNames]) {
    const known = new Set(listDistinctNumbersInFields(before.localStates, fields));
    const masked = mapNumericFields(result, fields, (number) => (known.has(number) ? number : -1));
    const difference = findJsonDifference(masked, result);
    if (difference !== null) return stripLeadingDot(difference.path);
  }
  return null;
}
