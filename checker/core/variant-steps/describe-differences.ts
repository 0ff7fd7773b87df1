/**
 * Puts into words how the result of a variant's step differs from that of its base, for example:
 *
 *     { field: "MsgVoteResp to mn-1", value: "reject false", base: "reject true" }
 */

import { isPlainObject, omit, pick, union } from "es-toolkit";

import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { toStoredState } from "#model/raft/disk.ts";
import type { RaftStepResult, StepFunctionCall } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { Trace } from "#traces/format/documents.ts";
import { nameMembers } from "#traces/format/member-names.ts";
import { describeWrites } from "#traces/render/disk.ts";
import {
  formatChange,
  formatLog,
  formatMessageFields,
  formatOwnState,
  formatValue,
} from "#traces/render/values.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { comparedNodeFields } from "./compare-steps.ts";

interface Difference {
  readonly field: string;
  readonly value: string;
  readonly base: string;
}

/**
 * Lists the differences between a call's result and `ofBase`, which the base returns for the same
 * input.
 */
export function describeDifferences(
  { node, result }: StepFunctionCall,
  ofBase: RaftStepResult,
  members: Trace["members"],
): Difference[] {
  const variantParts = labelParts(node, result, members);
  const baseParts = labelParts(node, ofBase, members);
  return listDifferingKeys(variantParts, baseParts).map((field) => ({
    field,
    value: formatAgainst(variantParts[field], baseParts[field]),
    base: formatAgainst(baseParts[field], variantParts[field]),
  }));
}

/**
 * Describes the module's custom state after a call. The base has no such state.
 *
 * @param undrawn - The other values that the state may have, since the call tried only one of the
 *   timeouts.
 */
export function describeOwnState(
  call: StepFunctionCall,
  undrawn: NodeState["undrawn"] = [],
): Difference {
  const own = call.result.node.own ?? findDeclaredOwn(call) ?? {};
  return { field: "own", value: formatOwnState({ own, undrawn }), base: "none" };
}

/**
 * Returns the initial custom state that the module of a call declares, or undefined if it has no
 * fields.
 */
export function findDeclaredOwn({ rules }: StepFunctionCall): NodeState["own"] {
  const own = findModule(rules)?.own ?? {};
  return Object.keys(own).length > 0 ? own : undefined;
}

type Parts = Record<string, unknown>;

/** Takes a result apart into what a reader would compare, with one part for each message and follower. */
function labelParts(before: NodeState, result: RaftStepResult, members: Trace["members"]): Parts {
  const { node, sent, readStates, error, panic } = nameMembers(result, members);
  const parts: Parts = {
    panic,
    error,
    "answered reads": readStates,
    ...omit(pick(node, comparedNodeFields), ["progress", "disk"]),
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

/**
 * Describes whether a step waits for its stalled disk, and when. A step that waits first leaves the
 * stored state unchanged.
 */
function describeSync(before: NodeState, after: NodeState): string {
  if (after.disk!.status !== "awaited") return "goes on";
  const durable = Object.keys(after.disk!.synced.own ?? {});
  const [old, stored] = [toStoredState(before, durable), toStoredState(after, durable)];
  return isJsonEqual(old, stored)
    ? "waits for the disk first"
    : "acts before it waits for the disk";
}

const listDifferingKeys = (a: Parts, b: Parts): string[] =>
  union(Object.keys(a), Object.keys(b)).filter((key) => !isJsonEqual(a[key], b[key]));

/** Formats a value, or only its differing fields if both values have fields. */
function formatAgainst(value: unknown, other: unknown): string {
  if (!isPlainObject(value) || !isPlainObject(other)) return formatValue(value);
  const keys = listDifferingKeys(value, other);
  return keys.map((key) => `${key} ${formatValue(value[key])}`).join(", ");
}
