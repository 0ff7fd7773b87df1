/**
 * Finds the code of a module that only a leadership transfer or a read can reach, such as this
 * `return`:
 *
 *     if (input.kind === "transferLeader") return { ...ignore(node), error: "no transfers" };
 *
 * A proof counts only if it has run all of a module's code. But the proof of safety on any network
 * claims nothing about executions with transfers or reads, so it is excused from this code.
 * Whatever we do not recognize here stays required, so a missed pattern can only make a proof fail.
 */

import type { AnyNode, Node, Program } from "acorn";

import { isNamed } from "#checker/model-check/modules/lint/syntax.ts";
import { addUnusedFunctions, forEachBranch, listFunctions, type CodeBranch } from "./branches.ts";

const requestKinds: readonly unknown[] = ["transferLeader", "readIndex"];

export function listRequestCode(program: Program): Node[] {
  const skipped: Node[] = [];
  forEachBranch(program, (branch) => {
    if (isSkippedWithoutRequest(branch)) skipped.push(...branch.skipped);
  });
  return addUnusedFunctions(skipped, listFunctions(program));
}

const isSkippedWithoutRequest = ({ test, outcome }: CodeBranch): boolean =>
  outcome.kind === "truth"
    ? evaluateWithoutRequest(test) === outcome.value
    : comparesKindWithRequest(test, outcome.label);

/**
 * Evaluates a condition for an input that is neither a transfer nor a read. Returns null if that
 * does not decide it.
 */
function evaluateWithoutRequest(test: AnyNode): boolean | null {
  if (test.type === "BinaryExpression" && comparesKindWithRequest(test.left, test.right)) {
    if (test.operator === "===") return false;
    return test.operator === "!==" ? true : null;
  }
  if (test.type !== "LogicalExpression" || test.operator === "??") return null;

  // One false operand decides `&&`, and one true operand decides `||`.
  const decisive = test.operator === "||";
  const [left, right] = [evaluateWithoutRequest(test.left), evaluateWithoutRequest(test.right)];
  if (left === decisive || right === decisive) return decisive;
  return left === right ? left : null;
}

function comparesKindWithRequest(subject: AnyNode, value: AnyNode): boolean {
  const isKind =
    subject.type === "MemberExpression" &&
    subject.object.type === "Identifier" &&
    !subject.computed &&
    isNamed(subject.property, "kind");
  return isKind && value.type === "Literal" && requestKinds.includes(value.value);
}
