/**
 * Finds the code of a module that runs only if one of its assertions fails, such as the last line here:
 *
 *     if (node.own.appliedIndex > node.commit)
 *       return { ...result, panic: "applied more than is committed" };
 *
 * A correct module never gets there, so a check does not count such code as unchecked.
 */

import type { AnyNode, Node, ObjectExpression, Program } from "acorn";
import { full } from "acorn-walk";

import { hasKey } from "#checker/model-check/modules/lint/syntax.ts";

export function listAssertionCode(program: Program): Node[] {
  const found: Node[] = [];
  full(program, (node) => {
    if (onlyFails(node)) found.push(node);
    // In `if (a && b) throw …`, a correct module may never evaluate `b`.
    if (node.type === "IfStatement" && onlyFails(node.consequent)) found.push(node.test);
  });
  return found;
}

/** Tests whether code does nothing but panic or throw. */
function onlyFails(node: AnyNode): boolean {
  switch (node.type) {
    case "ThrowStatement":
      return true;
    case "Property":
      return hasKey(node, "panic");
    case "ObjectExpression":
      return isPanicResult(node);
    case "ReturnStatement":
      return node.argument != null && onlyFails(node.argument);
    case "BlockStatement": {
      // Variables may come first, for example to build the message.
      const first = node.body.find(({ type }) => type !== "VariableDeclaration");
      return first !== undefined && onlyFails(first);
    }
    default:
      return false;
  }
}

/**
 * Tests whether an object is a result that exists only to panic. If its `panic` is a variable, that may
 * hold null, so the object must change nothing else:
 *
 *     { ...result, sent: [], panic: `bad ${x}` }    yes
 *     { ...result, panic: problem }                 yes
 *     { ...result, sent: [], panic: problem }       no
 */
function isPanicResult({ properties }: ObjectExpression): boolean {
  const values = properties.map((each) => (each.type === "Property" ? each.value : each.argument));
  const changesNothingElse =
    values.length === 2 && values.every(({ type }) => type === "Identifier");
  return properties.some(
    (each, i) => hasKey(each, "panic") && (changesNothingElse || isText(values[i]!)),
  );
}

/** Tests whether an expression is a string, a template or, presumably, a concatenation. */
function isText(node: AnyNode): boolean {
  if (node.type === "Literal") return typeof node.value === "string";
  return node.type === "TemplateLiteral" || node.type === "BinaryExpression";
}
