/**
 * Finds the branches of a module that its constant options switch off. In this module, `wake()` is
 * such a branch:
 *
 *     const build = ({ wakesLeader }) => ({ step(node) { if (wakesLeader && isIdle(node)) wake(); … } });
 *     export const variant = build({ wakesLeader: false });
 *
 * No execution can take that branch, so a check that required it to run could never pass. (A proof
 * still requires it.)
 *
 * An _option_ is a top-level variable, or a variable of a _builder_: a function that is called
 * once, at the top level. A step is pure, so it cannot change such a variable.
 *
 * The values of options are known only at run time. So this file returns a condition for each
 * branch, here `!wakesLeader`, and instrument.ts inserts code that evaluates it.
 */

import type { AnyNode, Node, Program } from "acorn";
import { full } from "acorn-walk";

import {
  addUnusedFunctions,
  forEachBranch,
  listFunctions,
  mayRepeat,
  type CodeBranch,
  type NamedFunction,
} from "./branches.ts";

/** Code that the module's options may switch off. */
export interface OptionalCode {
  /** The expression that guards the code, such as `wakesLeader && isIdle(node)`. */
  readonly test: Node;
  /** JavaScript to evaluate just before `test`, such as "!wakesLeader". It reads only options. */
  readonly condition: string;
  /** The code that can never run if `condition` is true. */
  readonly skipped: readonly Node[];
}

export function listOptionalCode(program: Program): OptionalCode[] {
  const functions = listFunctions(program);
  const builders = functions.filter(isBuilder).map(({ code }) => code);

  const found: OptionalCode[] = [];
  forEachBranch(program, (branch, ancestors) => {
    const scopes = ancestors.filter((each) => mayRepeat(each) && !builders.includes(each));
    const nonOptions = scopes.flatMap(listVariables);
    const condition = formatCondition(branch, nonOptions);
    if (condition === null || branch.skipped.length === 0) return;
    found.push({
      test: branch.test,
      // While the module loads, `test` may skip a constant that is not yet initialized. Reading it throws.
      condition: `(()=>{try{return ${condition}}catch{return false}})()`,
      skipped: addUnusedFunctions(branch.skipped, functions),
    });
  });
  return found;
}

const isBuilder = ({ uses }: NamedFunction): boolean =>
  uses.length === 1 && uses[0]!.isCallWhileLoading;

/** Lists the names that are declared or assigned anywhere within a node, and so cannot be options. */
function listVariables(scope: Node): string[] {
  const names = ["arguments"];
  full(scope, (node, _state, type) => {
    if (type === "VariablePattern" && node.type === "Identifier") names.push(node.name);
  });
  return names;
}

/** Returns an expression of options that is true only if a branch is skipped, or null if there is none. */
function formatCondition({ test, outcome }: CodeBranch, nonOptions: string[]): string | null {
  if (outcome.kind === "truth") return formatDecision(test, outcome.value, nonOptions);
  return formatComparison(test, "!==", outcome.label, nonOptions);
}

/** Returns an expression of options that is true only if they give `node` this truth value, or else null. */
function formatDecision(node: AnyNode, value: boolean, nonOptions: string[]): string | null {
  const constant = formatConstant(node, nonOptions);
  if (constant !== null) return `${value ? "!!" : "!"}${constant}`;
  if (node.type === "UnaryExpression" && node.operator === "!")
    return formatDecision(node.argument, !value, nonOptions);
  if (node.type !== "LogicalExpression" || node.operator === "??") return null;

  const left = formatDecision(node.left, value, nonOptions);
  const right = formatDecision(node.right, value, nonOptions);
  // It takes both operands to make `a && b` true, or `a || b` false. Otherwise either is enough.
  const needsBoth = value === (node.operator === "&&");
  if (left !== null && right !== null) return `(${left}${needsBoth ? "&&" : "||"}${right})`;
  return needsBoth ? null : (left ?? right);
}

/**
 * Returns the code of an expression that reads only options, or null if `node` reads anything else.
 * The code yields `undefined` instead of throwing if an option does not exist.
 */
function formatConstant(node: AnyNode, nonOptions: string[]): string | null {
  switch (node.type) {
    case "Literal":
      return node.raw ?? null;
    case "ChainExpression":
      return formatConstant(node.expression, nonOptions);
    case "Identifier":
      if (nonOptions.includes(node.name)) return null;
      return `(typeof ${node.name}==="undefined"?void 0:${node.name})`;
    case "MemberExpression": {
      if (node.computed || node.property.type !== "Identifier") return null;
      const object = formatConstant(node.object, nonOptions);
      return object && `${object}?.${node.property.name}`;
    }
    case "BinaryExpression": {
      const isComparison = /^([=!]==?|[<>]=?)$/.test(node.operator);
      return isComparison
        ? formatComparison(node.left, node.operator, node.right, nonOptions)
        : null;
    }
    default:
      return null;
  }
}

function formatComparison(a: AnyNode, operator: string, b: AnyNode, nonOptions: string[]) {
  const [left, right] = [formatConstant(a, nonOptions), formatConstant(b, nonOptions)];
  return left === null || right === null ? null : `(${left}${operator}${right})`;
}
