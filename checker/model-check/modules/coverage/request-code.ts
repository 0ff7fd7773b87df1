/**
 * Finds the code of a module that only a transfer or a read can reach, such as this refusal:
 *
 *     if (input.kind === "transferLeader") return { ...ignore(node), error: "no transfers" };
 *
 * The proof of safety on any network claims nothing about executions with those inputs, so it need not run
 * that code. Any other code can run without them for all we know, and a proof that misses it fails.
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

/** Returns the truth value that a test has for every other input, or null if it may have either. */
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
