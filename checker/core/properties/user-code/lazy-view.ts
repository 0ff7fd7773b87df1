/**
 * Shows a member to a user's property without converting all of its state.
 *
 * A random search sees most states once, and a whole view (views.ts) costs far more than a step. But a
 * property typically reads two or three fields, such as `role` and `term`. A lazy view reads those
 * straight from the node, and builds the whole view only for a field that needs it.
 *
 * Both must give the same value for every field, which lazy-view.test.ts checks.
 */

import { lastEntryIndexOfLog } from "#checker/core/properties/log-comparison.ts";
import type { Member } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import { nameMembers } from "#traces/format/member-names.ts";
import { toTraceProgress } from "#traces/format/record.ts";
import { freeze } from "#traces/util/freeze.ts";
import { toStrictView } from "./strict-view.ts";
import {
  hiddenFields,
  toStrictMemberView,
  viewOwn,
  type MemberView,
  type ViewedCluster,
} from "./views.ts";

/**
 * Returns a strict view that converts each field when it is read.
 *
 * @param getMember - Returns the node's member. It is called at most once.
 */
export function viewLazily(
  node: NodeState,
  up: boolean,
  getMember: () => Member,
  cluster: ViewedCluster,
): MemberView {
  const { members, rules } = cluster;
  let whole: MemberView | undefined;
  const getWhole = () => (whole ??= toStrictMemberView(getMember(), cluster));

  function readField(_target: MemberView, field: string): unknown {
    switch (field) {
      case "name":
        return members[node.id - 1]!.name;
      case "up":
        return up;
      case "role":
      case "term":
      case "commit":
        return node[field];
      case "index":
        return lastEntryIndexOfLog(node.log);
      case "own": {
        const own = viewOwn(node, up, rules);
        return own && toStrictOwn(own);
      }
      case "progress":
        return convertField(field, toTraceProgress(node), cluster);
      default:
        if (!isCopiedFromNode(field, node)) return Reflect.get(getWhole(), field);
        return convertField(field, node[field], cluster);
    }
  }

  return new Proxy({} as MemberView, {
    get: readField,
    set: () => false,
    has: (_target, field) => field in getWhole(),
    ownKeys: () => Reflect.ownKeys(getWhole()),
    // A proxy must not report a field as non-configurable if its own target lacks it, so we cannot
    // forward the descriptor of the frozen view.
    getOwnPropertyDescriptor: (_target, field) =>
      Object.hasOwn(getWhole(), field) ? { enumerable: true, configurable: true } : undefined,
  });
}

/** States that have the same `own` object share its view, so that a read need not copy it. */
const toStrictOwn = memoizeByObject((own: VariantModuleState) => toStrictView(own, "own"));

const omittedFields: readonly string[] = ["id", ...hiddenFields];

const isCopiedFromNode = (field: string, node: NodeState): field is keyof NodeState =>
  Object.hasOwn(node, field) && !omittedFields.includes(field);

/** Converts one field of a node. Its name tells `nameMembers` whether it holds a member's ID. */
function convertField(field: keyof NodeState, value: unknown, { members }: ViewedCluster): unknown {
  const named = nameMembers<object>({ [field]: value }, members);
  return freeze(toStrictView<unknown>(Reflect.get(named, field), field));
}
