/**
 * Finds the code that each outcome of a condition skips. For example:
 *
 *     if (isStale) return ignore(node);
 *     vote();
 *
 * If the condition is false, the `return` is skipped. If it is true, `vote()` is skipped, and so is
 * any function that only `vote` calls.
 *
 * A check must not require code to run if it cannot. constant-options.ts and request-code.ts know
 * the outcome of some conditions, and use this file to find the code that those make unreachable.
 */

import type { AnyNode, IfStatement, Node, Program, SwitchStatement } from "acorn";
import { ancestor } from "acorn-walk";

import { liesInside, listsExports } from "#checker/model-check/modules/lint/syntax.ts";

/** Code that is skipped whenever a test has a certain outcome. */
export interface CodeBranch {
  readonly test: AnyNode;
  readonly outcome:
    | { readonly kind: "truth"; readonly value: boolean }
    | { readonly kind: "differsFromCase"; readonly label: AnyNode };
  readonly skipped: readonly Node[];
}

/**
 * A named function, and every use of its name. Scopes are ignored, so a variable of that name
 * counts too.
 */
export interface NamedFunction {
  readonly code: Node;
  readonly uses: readonly { readonly node: Node; readonly isCallWhileLoading: boolean }[];
}

/**
 * Calls `visit` for each branch of every `if`, `switch`, `?:`, `&&` and `||` in a program. Its
 * `ancestors` are the enclosing syntax nodes, from the program down to the one with the condition.
 */
export function forEachBranch(
  program: Program,
  visit: (branch: CodeBranch, ancestors: readonly AnyNode[]) => void,
): void {
  function visitNode(node: AnyNode, _state: unknown, ancestors: AnyNode[]): void {
    for (const branch of listBranches(node, ancestors.at(-2)!)) visit(branch, ancestors);
  }
  ancestor(program, {
    IfStatement: visitNode,
    SwitchStatement: visitNode,
    ConditionalExpression: visitNode,
    LogicalExpression: visitNode,
  });
}

function listBranches(node: AnyNode, parent: AnyNode): CodeBranch[] {
  switch (node.type) {
    case "IfStatement":
      return listIfBranches(node, parent);
    case "SwitchStatement":
      return listCaseBranches(node);
    case "ConditionalExpression":
      return [
        skipIf(node.test, true, [node.alternate]),
        skipIf(node.test, false, [node.consequent]),
      ];
    case "LogicalExpression":
      return node.operator === "??"
        ? []
        : [skipIf(node.left, node.operator === "||", [node.right])];
    default:
      return [];
  }
}

const skipIf = (test: AnyNode, value: boolean, skipped: readonly Node[]): CodeBranch => ({
  test,
  outcome: { kind: "truth", value },
  skipped,
});

/** Each arm of an `if` skips the other. One that returns also skips the rest of the block. */
function listIfBranches(statement: IfStatement, parent: AnyNode): CodeBranch[] {
  const { test, consequent, alternate } = statement;
  const siblings = parent.type === "BlockStatement" ? parent.body : [];
  // Function declarations are hoisted, so an early return does not make them unreachable.
  const rest = siblings.slice(siblings.indexOf(statement) + 1).filter((each) => !isFunction(each));

  const ifTrue = [...(alternate ? [alternate] : []), ...(returns(consequent) ? rest : [])];
  const ifFalse = [consequent, ...(returns(alternate) ? rest : [])];
  return [skipIf(test, true, ifTrue), skipIf(test, false, ifFalse)];
}

/** A case is skipped if its label does not match, unless the case before it falls through. */
function listCaseBranches({ discriminant, cases }: SwitchStatement): CodeBranch[] {
  return cases.flatMap(({ test: label, consequent }, i): CodeBranch[] => {
    const previousEnd = cases[i - 1]?.consequent.at(-1);
    const hasNoFallThrough =
      i === 0 || returns(previousEnd) || previousEnd?.type === "BreakStatement";
    if (!label || !hasNoFallThrough) return [];
    return [
      { test: discriminant, outcome: { kind: "differsFromCase", label }, skipped: consequent },
    ];
  });
}

const returns = (node: AnyNode | null | undefined): boolean =>
  node?.type === "BlockStatement" ? returns(node.body.at(-1)) : node?.type === "ReturnStatement";

/**
 * Returns the skipped code, plus every function that is called only from it, directly or
 * indirectly.
 */
export function addUnusedFunctions(
  skipped: readonly Node[],
  functions: readonly NamedFunction[],
): Node[] {
  const unreachable = [...skipped];
  const isNewlyUnreachable = ({ code, uses }: NamedFunction): boolean =>
    !unreachable.includes(code) &&
    uses.length > 0 &&
    uses.every(({ node }) => liesInside(node, unreachable));

  for (
    let next = functions.find(isNewlyUnreachable);
    next;
    next = functions.find(isNewlyUnreachable)
  )
    unreachable.push(next.code);
  return unreachable;
}

export function listFunctions(program: Program): NamedFunction[] {
  const definitions: { name: string; code: Node }[] = [];
  const uses: { name: string; node: Node; isCallWhileLoading: boolean }[] = [];
  ancestor(program, {
    FunctionDeclaration(code) {
      if (code.id !== null) definitions.push({ name: code.id.name, code });
    },
    VariableDeclarator({ id, init }) {
      if (id.type === "Identifier" && init && isFunction(init))
        definitions.push({ name: id.name, code: init });
    },
    Identifier(node, _state, ancestors) {
      if (listsExports(ancestors[1]!)) return;
      const parent = ancestors.at(-2)!;
      const isCall = parent.type === "CallExpression" && parent.callee === node;
      uses.push({
        name: node.name,
        node,
        isCallWhileLoading: isCall && !ancestors.some(mayRepeat),
      });
    },
  });
  return definitions.map(({ name, code }) => ({
    code,
    uses: uses.filter((use) => use.name === name),
  }));
}

const isFunction = ({ type }: Node): boolean => /^(Arrow)?Function/.test(type);

/**
 * Tests whether a node can run more than once with different variables, as a function or a loop
 * can.
 */
export const mayRepeat = (node: Node): boolean =>
  isFunction(node) || /^(For|While|DoWhile|Class)/.test(node.type);
