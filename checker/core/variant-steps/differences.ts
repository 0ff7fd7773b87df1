/** Compares the steps of a variant with those of its base. */

import { attempt, isPlainObject, omit, pick, union, isEqual, sortBy } from "es-toolkit";

import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { Trace } from "#traces/format/documents.ts";
import { nameMembers } from "#traces/format/member-names.ts";
import {
  formatChange,
  formatLog,
  formatMessageFields,
  formatValue,
} from "#traces/render/values.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type {
  ConcreteTimeoutStepFunction,
  InputWithChosenTimeouts,
  StepFunctionCall,
  VariantSteps,
} from "./step-call.ts";
import { callStepForAllTimeouts } from "./timeouts.ts";
import { listRestartStates } from "#model/cluster/power-loss.ts";
import { toStoredState } from "#model/raft/disk.ts";
import { describeWrites } from "#traces/render/disk.ts";
import { findRegisteredModule } from "#model/cluster/variant-modules.ts";

const outputs = ["sent", "readStates", "error", "panic"] as const;

/** Whether each field of a member is compared. A module's own state matters only through its effects. */
const isCompared = {
  ...{ role: true, term: true, vote: true, lead: true, commit: true, log: true, applied: true },
  ...{ progress: true, votes: true, reads: true, membership: true, pendingConfIndex: true },
  ...{
    leadTransferee: true,
    electionElapsed: true,
    heartbeatElapsed: true,
    timeout: true,
    disk: true,
  },
  ...{ id: false, own: false, isApplyPaused: false, timeoutOpen: false, maxTimeout: false },
  undrawn: false,
} satisfies Record<keyof NodeState, boolean>;
const nodeFields = (Object.keys(isCompared) as (keyof NodeState)[]).filter(
  (name) => isCompared[name],
);

/** Names the outputs and the fields of the member in which two results differ. */
export function listDifferences(result: RaftStepResult, base: RaftStepResult): string[] {
  if (result === base) return [];
  const fields = result.node === base.node ? [] : nodeFields;
  return [
    ...outputs.filter((name) => !isJsonEqual(result[name], base[name])),
    ...fields.filter((name) => !isJsonEqual(result.node[name], base.node[name])),
  ];
}

/** Returns a variant's unchecked step function, which reports each step that differs from the base. */
export const watchDifferences =
  (
    { unchecked, base }: VariantSteps,
    report: (fields: string[], node: NodeState, input: InputWithChosenTimeouts) => void,
  ): ConcreteTimeoutStepFunction =>
  (node, input, rules) => {
    const result = unchecked(node, input, rules);
    const fields = listDifferences(result, base?.(node, input, rules) ?? result);
    if (fields.length > 0) report(fields, node, input);
    return result;
  };

/** Says when a step waits for its stalled disk. One that waits before it sends changes nothing else. */
function describeSync(before: NodeState, after: NodeState): string {
  if (after.disk!.status !== "awaited") return "goes on";
  const durable = Object.keys(after.disk!.synced.own ?? {});
  const [old, stored] = [toStoredState(before, durable), toStoredState(after, durable)];
  return isJsonEqual(old, stored)
    ? "waits for the disk first"
    : "acts before it waits for the disk";
}

/** Returns the parts of a result by their names for a reader. */
function labelParts(
  before: NodeState,
  result: RaftStepResult,
  { members }: Trace,
): Record<string, unknown> {
  const { node, sent, readStates, error, panic } = nameMembers(result, members);
  const parts: Record<string, unknown> = {
    ...{ panic, error, "answered reads": readStates },
    ...omit(pick(node, nodeFields), ["progress", "disk"]),
    sync: node.disk && describeSync(before, result.node),
    "separate writes": node.disk && describeWrites(node.disk),
    log: `[${formatLog(node.log)}]`,
    snapshot: node.log.base,
    "changes in the log": node.log.runs.flatMap(({ change }) =>
      change ? formatChange(change) : [],
    ),
  };
  for (const message of sent) {
    const name = `${message.type} to ${message.to}`;
    let label = name;
    for (let count = 2; label in parts; count += 1) label = `${name} #${count}`;
    parts[label] = formatMessageFields(message);
  }
  for (const { id, ...peer } of node.progress) parts[`progress of ${members[id - 1]!.name}`] = peer;
  return parts;
}

const listDifferingKeys = (a: Record<string, unknown>, b: Record<string, unknown>): string[] =>
  union(Object.keys(a), Object.keys(b)).filter((key) => !isJsonEqual(a[key], b[key]));

/** Formats a value, or only its differing fields if both values have fields. */
function formatAgainst(value: unknown, other: unknown): string {
  if (!isPlainObject(value) || !isPlainObject(other)) return formatValue(value);
  const keys = listDifferingKeys(value, other);
  return keys.map((key) => `${key} ${formatValue(value[key])}`).join(", ");
}

/**
 * Tests whether a call changes the module's own state, and one of the member's `later` calls would have
 * had another effect with the state from before.
 */
function changesOwnStateThatMatters(
  { node: { id, own }, result }: StepFunctionCall,
  later: readonly StepFunctionCall[],
  step: ConcreteTimeoutStepFunction,
): boolean {
  if (isJsonEqual(own, result.node.own)) return false;
  return later.some((call) => {
    if (call.node.id !== id) return false;
    const node = { ...omit(call.node, ["own"]), ...(own && { own }) };
    const [, other] = attempt(() => step(node, call.input, call.rules));
    return other === null || listDifferences(other, call.result).length > 0;
  });
}

/**
 * Marks the steps of a trace whose results differ from those of `base`.
 *
 * @param variantStep - If given, a change of the module's own state is marked too, where it matters.
 * @throws VariantModuleContractError if the steps depend on a module's hidden state.
 */
export function markDifferences(
  trace: Trace,
  steps: readonly { readonly call?: StepFunctionCall | undefined }[],
  { base, assertPure }: Pick<VariantSteps, "base" | "assertPure">,
  variantStep?: ConcreteTimeoutStepFunction,
): Trace {
  assertPure?.(steps.flatMap(({ call }) => call ?? []));
  const compared = trace.steps.map((_, i) => {
    const call = steps[i]?.call;
    if (call === undefined || base === null) return null;
    const expected = base(call.node, call.input, call.rules);
    return { call, expected, differs: listDifferences(call.result, expected) };
  });
  const marked = trace.steps.map((step, i) => {
    if (compared[i] === null) return step;
    const { call, expected, differs } = compared[i]!;
    const listLater = () =>
      compared.slice(i + 1).flatMap((each) => (each?.differs.length ? each.call : []));
    const ownMatters = variantStep && changesOwnStateThatMatters(call, listLater(), variantStep);
    if (differs.length === 0 && !ownMatters) return step;
    const [own, other] = [
      labelParts(call.node, call.result, trace),
      labelParts(call.node, expected, trace),
    ];
    const differences = listDifferingKeys(own, other).map((field) => ({
      field,
      value: formatAgainst(own[field], other[field]),
      base: formatAgainst(other[field], own[field]),
    }));
    if (ownMatters) {
      const value = call.result.node.own ? formatValue(call.result.node.own) : "its initial value";
      differs.push("own");
      differences.push({ field: "own", value, base: "none" });
    }
    return { ...step, differs, differences };
  });
  return { ...trace, steps: marked };
}

/** Marks the trace of a path from the initial state of `cluster`. */
export function markDifferencesOnPath(
  trace: Trace,
  { memberRules }: ClusterTransitionSystem,
  path: readonly ClusterStep[],
  steps: VariantSteps,
): Trace {
  if (steps.base === null) return trace;
  const calls = path.map((step) =>
    findStepCall(step, memberRules[step.action.member - 1]!, steps.unchecked),
  );
  return markDifferences(trace, calls, steps, steps.unchecked);
}

/**
 * Returns the call behind a step of a path. The model leaves timeouts open, so that call has the
 * first values with which the variant takes the step.
 */
export function findStepCall(
  { action, sent, before, after }: ClusterStep,
  rules: RaftRules,
  step: ConcreteTimeoutStepFunction,
): { call?: StepFunctionCall | undefined } {
  const input = toNodeInput(action);
  if (input === null) return {};
  const index = action.member - 1;
  let { node } = before.localStates[index]!;
  if (action.kind === "restart") node = listRestartStates(node, rules)[action.writes ?? 0]!;
  const { role, term, own, disk, electionElapsed } = after.localStates[index]!.node;
  const calls = callStepForAllTimeouts(step, node, input, rules).filter(
    ({ result }) =>
      result.node.role === role &&
      result.node.term === term &&
      result.node.disk?.status === disk?.status &&
      isJsonEqual(result.sent, sent),
  );
  // A module may act on a timeout without any message. Only its state then tells the calls apart.
  const initialOwn = findRegisteredModule(rules.module)?.own ?? {};
  const hasOwn = ({ result }: StepFunctionCall) =>
    isEqual(result.node.own ?? initialOwn, own ?? initialOwn);
  const [call] = sortBy(calls, [
    (each) => !hasOwn(each),
    ({ result }) => result.node.electionElapsed !== electionElapsed,
  ]);
  if (call === undefined || own !== undefined || !hasOwn(call)) return { call };
  // The model leaves out a module's own state while that has its initial value, and so must the call.
  return { call: { ...call, result: { ...call.result, node: omit(call.result.node, ["own"]) } } };
}

/** Returns the input that an action gives to its member's step, or null if it has none of its own. */
export function toNodeInput(action: ClusterAction): InputWithoutTimeoutDraws | null {
  switch (action.kind) {
    case "tick":
    case "advance":
      return { kind: "tick", fires: false };
    case "deliver":
    case "duplicate":
      return { kind: "deliver", message: action.message };
    case "propose":
    case "resumeApply":
      return { kind: action.kind };
    case "change":
      return { kind: "propose", change: action.change };
    case "transfer":
      return { kind: "transferLeader", to: action.to };
    case "input":
    case "notice":
      return { ...omit(action, ["member", "draws"]), kind: "input" };
    case "read":
    case "retryRead":
      return { kind: "readIndex", context: action.context };
    case "restart":
      return { kind: "restart", advance: action.advance };
    default:
      return null;
  }
}
