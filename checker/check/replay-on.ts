/**
 * Takes the actions of a trace on another variant, and decides whether they still violate its
 * property. A change that does not cure the trace may still add, drop or alter messages, so actions
 * are matched loosely. Every step taken is one of the model, so a violation is real.
 */

import { maxBy, omit, range, sum } from "es-toolkit";

import type { RaftVariant } from "../../model/cluster/variants.ts";
import type { Message } from "../../model/raft/message.ts";
import type { Trace, TraceClaim, TraceStep } from "../../traces/format/documents.ts";
import {
  recordsAction,
  recordTrace,
  type ClusterStepWithOutputs,
  type RecordableClusterModel,
} from "../../traces/format/record.ts";
import { findCycleError } from "../../traces/format/replay.ts";
import { listStates, readSetup } from "../methods/exhaustive/concretize.ts";
import { searchWayOut } from "../methods/recovery/trap.ts";
import { findProgressProperty } from "../properties/properties.ts";
import { isGoalApplicable } from "../properties/recovery.ts";
import { canStabilize, createReplayModel, deriveClaim, type TraceProperty } from "./replay.ts";

/** What became of a trace on another variant. */
export interface RepeatedTrace {
  readonly verdict: "fail" | "pass" | "unknown";
  /** The variant's execution. Its `reason` explains any verdict but "pass". */
  readonly trace: Trace;
  /** The index in `trace` of each original step, or null if the variant cannot take it. */
  readonly positions: readonly (number | null)[];
}

/** The state of a variant, such as a backoff, can take this many iterations of a cycle to repeat. */
const maxIterations = 32;

/** Messages can circulate without end, so only this many are delivered to unblock one action. */
const maxAddedDeliveries = 50;

/** @param property - The trace's property, unless that is a built-in one about progress. */
export function repeatTrace(
  original: Trace,
  { name, rules }: RaftVariant,
  property: TraceProperty,
): RepeatedTrace {
  const { claim, steps, bounds, reductions } = original;
  // Neither a reduction nor a full channel may disable an action.
  const target: Trace = {
    ...original,
    variant: name,
    rules,
    bounds: { ...bounds, capacity: bounds.capacity + steps.length },
    reductions: { ...reductions, por: false, abstraction: "none" },
  };
  const { system, machine, goal } = createReplayModel(target, property);
  const setup = readSetup(target);
  const path: ClusterStepWithOutputs[] = [];
  const positions: (number | null)[] = [];
  function take(recorded: readonly TraceStep[]): void {
    for (const step of recorded) {
      const taken = followAction(machine, path.at(-1)?.after ?? machine.initial, step);
      path.push(...taken);
      positions.push(taken.length > 0 ? path.length - 1 : null);
    }
  }
  const record = (found: TraceClaim, reason = "") =>
    recordTrace({ ...setup, claim: found, reason }, machine, path);
  function conclude(verdict: RepeatedTrace["verdict"], reason = "", found?: TraceClaim) {
    const trace = record(found ?? { kind: "walk", property: claim.property }, reason);
    return { verdict, trace, positions };
  }

  take(steps.slice(0, claim.cycle?.start));
  if (claim.kind === "walk" || claim.kind === "witness") return conclude("pass");
  if (goal !== undefined) {
    const step = path.findIndex(({ action }) => action.kind === "stopFaults");
    const members = path[step]?.after.localStates;
    if (!members || !isGoalApplicable(goal, members)) return conclude("pass");
    const { outcome } = searchWayOut(setup, members, goal);
    if (outcome === "wayOut") return conclude("pass");
    if (outcome === "undecided")
      return conclude("unknown", "the search for a way out is too large");
    return conclude("fail", `the cluster can never ${goal.task}`, { ...claim, step });
  }
  let cycle: TraceClaim["cycle"];
  if (claim.cycle !== undefined) {
    const { start, end } = claim.cycle;
    const mark = () => ({
      index: path.length,
      key: machine.canonicalKey(path.at(-1)?.after ?? machine.initial),
    });
    const marks = [mark()];
    for (let i = 0; i < maxIterations && cycle === undefined; i += 1) {
      take(i === 0 ? steps.slice(start, end) : steps.slice(end));
      marks.unshift(mark());
      cycle = findCycle(marks);
    }
    if (cycle === undefined && !positions.slice(start - end).includes(null))
      return conclude(
        "unknown",
        `it follows the cycle ${maxIterations} times, but no state repeats`,
      );
  }
  const candidate = record({ ...omit(claim, ["cycle"]), ...(cycle && { cycle }) });
  const states = listStates(system, path);
  if (findCycleError(candidate, machine, states) !== null) return conclude("pass");
  const found = deriveClaim(candidate, system, states, property);
  if ("problem" in found) return conclude("pass");
  // A cycle alone does not show that there is no way out of it.
  if (cycle && findProgressProperty(claim.property)?.expectation === "alwaysReachable") {
    const hasWayOut = canStabilize(target, states.at(-1)!);
    if (hasWayOut === null) return conclude("unknown", "the search for a way out is too large");
    if (hasWayOut) return conclude("pass");
  }
  if (found.claim.step !== undefined) path.length = (found.claim.step ?? -1) + 1;
  return conclude("fail", found.reason, found.claim);
}

/** Finds a cycle that a path has just completed twice, given the ends of iterations, latest first. */
function findCycle(marks: readonly { index: number; key: string }[]): TraceClaim["cycle"] {
  for (const period of range(1, Math.ceil(marks.length / 2))) {
    const [last, end, start] = [marks[0]!, marks[period]!, marks[2 * period]!];
    const isEven = last.index - end.index === end.index - start.index;
    if (isEven && last.key === end.key && end.key === start.key)
      return { start: start.index, end: end.index };
  }
  return undefined;
}

/**
 * Returns the step that best matches a recorded one, after any steps that the model requires
 * first. Returns no steps if there is no match.
 */
function followAction(
  machine: RecordableClusterModel,
  from: RecordableClusterModel["initial"],
  recorded: TraceStep,
): ClusterStepWithOutputs[] {
  const { members } = machine;
  const id = members.findIndex(({ name }) => name === recorded.member) + 1;
  const wanted = recorded.action;
  const isOnLink = ({ from, to }: Message): boolean =>
    !("message" in wanted) || (to === id && members[from - 1]!.name === wanted.message.from);
  function matches({ action }: ClusterStepWithOutputs): boolean {
    if (action.member !== id || action.kind !== wanted.kind) return false;
    if ("message" in action && "message" in wanted)
      return action.message.type === wanted.message.type && isOnLink(action.message);
    const hasTarget = "to" in action || "change" in action || "link" in action || "link" in wanted;
    return !hasTarget || recordsAction(recorded, action, members);
  }
  // The same state counts most, then whether a timer expires, then the same action and role.
  const rate = ({ action, sent, after }: ClusterStepWithOutputs): number =>
    sum([
      machine.hashOf(after) === recorded.hash ? 8 : 0,
      "fires" in action && sent.length > 0 === recorded.sent.length > 0 ? 4 : 0,
      recordsAction(recorded, action, members) ? 2 : 0,
      after.localStates[id - 1]!.node.role === recorded.members[recorded.member]!.role ? 1 : 0,
    ]);
  const added: ClusterStepWithOutputs[] = [];
  while (added.length <= maxAddedDeliveries) {
    const enabled = machine.successors(added.at(-1)?.after ?? from);
    const best = maxBy(enabled.filter(matches), rate);
    if (best !== undefined) return [...added, best];
    // A message can wait only behind others on its own link. A tick can also wait for a
    // restarted member to fast-forward its timer, which takes steps of its own in some releases.
    const blocker =
      enabled.find(({ action }) => action.kind === "deliver" && isOnLink(action.message)) ??
      enabled.find(
        ({ action: { kind, member } }) =>
          wanted.kind === "tick" &&
          member === id &&
          (kind === "peersConnect" || kind === "advance"),
      );
    if (blocker === undefined) break;
    added.push(blocker);
  }
  return [];
}
