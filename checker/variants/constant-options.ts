/**
 * Finds the branches of a module that its constant options switch off. No execution can take one, so a
 * check does not demand that it runs.
 *
 * An option is a variable of the top level, or of a function that is called once, at the top level, to
 * build the module. A step is pure, so it cannot change such a variable.
 */

import type { AnyNode, Expression, Node, Program } from "acorn";
import { ancestor, full } from "acorn-walk";

import { isWithin, listsExports } from "./claim-code.ts";

/** Whenever `test` is reached and `condition`, an expression of options, is true, no node of `off` can run. */
export interface Switch {
  readonly test: Node;
  readonly condition: string;
  readonly off: readonly Node[];
}

const isFunction = ({ type }: Node): boolean => /^(Arrow)?Function/.test(type);

/** Tests whether the variables of a node can have other values each time that it runs. */
const mayRepeat = (node: Node): boolean =>
  isFunction(node) || /^(For|While|DoWhile|Class)/.test(node.type);

export function listSwitches(program: Program): Switch[] {
  const functions = listFunctions(program);
  const builders = functions.flatMap(({ node, uses }) =>
    uses.length === 1 && uses[0]!.isLoadingCall ? [node] : [],
  );
  const switches: Switch[] = [];
  function add(
    test: Expression,
    value: boolean,
    branch: readonly Node[],
    ancestors: AnyNode[],
    decisive: AnyNode = test,
  ): void {
    const scopes = ancestors.filter((node) => mayRepeat(node) && !builders.includes(node));
    const condition = formatDecision(decisive, value, scopes.flatMap(listVariables));
    if (condition === null || branch.length === 0) return;
    const off = new Set(branch);
    // A helper is off if all of its uses are.
    for (let size = 0; size < off.size;) {
      size = off.size;
      for (const { node, uses } of functions)
        if (uses.length > 0 && uses.every((use) => isWithin(use, off))) off.add(node);
    }
    switches.push({ test, condition, off: [...off] });
  }
  ancestor(program, {
    IfStatement(node, _state, ancestors) {
      const { test, consequent, alternate } = node;
      const parent = ancestors.at(-2)!;
      const siblings = parent.type === "BlockStatement" ? parent.body : [];
      // A function can be called before the statement that declares it.
      const later = siblings.slice(siblings.indexOf(node) + 1).filter((each) => !isFunction(each));
      const skip = (taken: AnyNode | null | undefined, other: Node | null | undefined) => [
        ...(other ? [other] : []),
        ...(taken && returns(taken) ? later : []),
      ];
      add(test, true, skip(consequent, alternate), ancestors);
      add(test, false, skip(alternate, consequent), ancestors);
    },
    SwitchStatement({ discriminant: left, cases }, _state, ancestors) {
      for (const [i, { test: right, consequent }] of cases.entries()) {
        const previous = cases[i - 1]?.consequent.at(-1);
        const isEnteredAlone = i === 0 || returns(previous) || previous?.type === "BreakStatement";
        if (!right || !isEnteredAlone) continue;
        const matches = {
          ...left,
          type: "BinaryExpression",
          operator: "===",
          left,
          right,
        } as const;
        add(left, false, consequent, ancestors, matches);
      }
    },
    ConditionalExpression({ test, consequent, alternate }, _state, ancestors) {
      add(test, true, [alternate], ancestors);
      add(test, false, [consequent], ancestors);
    },
    LogicalExpression({ left, operator, right }, _state, ancestors) {
      if (operator !== "??") add(left, operator === "||", [right], ancestors);
    },
  });
  return switches;
}

const returns = (node: AnyNode | undefined): boolean =>
  node?.type === "BlockStatement" ? returns(node.body.at(-1)) : node?.type === "ReturnStatement";

/** Lists the named functions, each with the places that use its name, in whatever scope. */
function listFunctions(program: Program) {
  const definitions: [name: string, node: Node][] = [];
  const uses: { name: string; node: Node; isLoadingCall: boolean }[] = [];
  ancestor(program, {
    FunctionDeclaration: (node) => void definitions.push([node.id!.name, node]),
    VariableDeclarator({ id, init }) {
      if (id.type === "Identifier" && init && isFunction(init)) definitions.push([id.name, init]);
    },
    Identifier(node, _state, ancestors) {
      if (listsExports(ancestors[1]!)) return;
      const parent = ancestors.at(-2)!;
      const isCallee = parent.type === "CallExpression" && parent.callee === node;
      uses.push({ name: node.name, node, isLoadingCall: isCallee && !ancestors.some(mayRepeat) });
    },
  });
  return definitions.map(([name, node]) => ({
    node,
    uses: uses.filter((use) => use.name === name),
  }));
}

/** Lists the names that are declared or assigned anywhere within a node. */
function listVariables(scope: Node): string[] {
  const names = ["arguments"];
  full(scope, (node, _state, type) => {
    if (type === "VariablePattern" && node.type === "Identifier") names.push(node.name);
  });
  return names;
}

/** Returns an expression of options that is true only if they give `node` this truth value, or else null. */
function formatDecision(node: AnyNode, value: boolean, variables: string[]): string | null {
  const constant = formatConstant(node, variables);
  if (constant !== null) return `${value ? "!!" : "!"}${constant}`;
  if (node.type === "UnaryExpression" && node.operator === "!")
    return formatDecision(node.argument, !value, variables);
  if (node.type !== "LogicalExpression" || node.operator === "??") return null;
  const parts = [node.left, node.right].flatMap(
    (each) => formatDecision(each, value, variables) ?? [],
  );
  const needsBoth = value === (node.operator === "&&");
  return parts.length > Number(needsBoth) ? `(${parts.join(needsBoth ? "&&" : "||")})` : null;
}

/** Returns the text of an expression that reads only options and cannot throw, or else null. */
function formatConstant(node: AnyNode, variables: string[]): string | null {
  if (node.type === "Literal") return node.raw ?? null;
  if (node.type === "ChainExpression") return formatConstant(node.expression, variables);
  if (node.type === "Identifier") {
    const { name } = node;
    return variables.includes(name) ? null : `(typeof ${name}==="undefined"?void 0:${name})`;
  }
  if (node.type === "MemberExpression" && !node.computed && node.property.type === "Identifier") {
    const object = formatConstant(node.object, variables);
    return object && `${object}?.${node.property.name}`;
  }
  if (node.type !== "BinaryExpression" || !/^([=!]==?|[<>]=?)$/.test(node.operator)) return null;
  const [left, right] = [node.left, node.right].map((each) => formatConstant(each, variables));
  return left && right ? `(${left}${node.operator}${right})` : null;
}
