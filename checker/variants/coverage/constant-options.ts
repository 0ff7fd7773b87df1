/**
 * Finds the branches of a module that its constant options switch off. No execution can take one, so a
 * check does not demand that it runs, although a proof does. In this module, `wake` is such a branch:
 *
 *     const build = ({ wakesLeader }) => ({ step(node) { if (wakesLeader && isIdle(node)) wake(); … } });
 *     export const variant = build({ wakesLeader: false });
 *
 * An _option_ is a variable of the top level, or of a _builder_: a function that is called once, at the top
 * level. A step is pure, so it cannot change such a variable.
 *
 * The values of options are known only at run time. So this file returns a condition for each branch, here
 * `!wakesLeader`, which instrument.ts has the module evaluate.
 */

import type { AnyNode, IfStatement, Node, Program, SwitchStatement } from "acorn";
import { ancestor, full } from "acorn-walk";

import { isWithin, listsExports } from "#checker/variants/lint/syntax.ts";

/** Code that the module's options may switch off. */
export interface OptionalCode {
  /** The expression that guards the code, such as `wakesLeader && isIdle(node)`. */
  readonly test: Node;
  /** JavaScript to evaluate just before `test`, such as "!wakesLeader". It reads only options. */
  readonly condition: string;
  /** The code that can never run if `condition` is true. */
  readonly skipped: readonly Node[];
}

/** Code that is skipped whenever a test has a certain outcome. */
interface Branch {
  readonly test: AnyNode;
  readonly outcome:
    | { readonly kind: "truth"; readonly value: boolean }
    | { readonly kind: "differsFromCase"; readonly label: AnyNode };
  readonly skipped: readonly Node[];
}

/** A named function, with the places that use its name in whatever scope. */
interface NamedFunction {
  readonly code: Node;
  readonly uses: readonly { readonly node: Node; readonly isCallWhileLoading: boolean }[];
}

export function listOptionalCode(program: Program): OptionalCode[] {
  const functions = listFunctions(program);
  const builders = functions.filter(isBuilder).map(({ code }) => code);

  const found: OptionalCode[] = [];
  function visit(node: AnyNode, _state: unknown, ancestors: AnyNode[]): void {
    const scopes = ancestors.filter((each) => mayRepeat(each) && !builders.includes(each));
    const nonOptions = scopes.flatMap(listVariables);
    for (const branch of listBranches(node, ancestors.at(-2)!)) {
      const condition = formatCondition(branch, nonOptions);
      if (condition === null || branch.skipped.length === 0) continue;
      found.push({
        test: branch.test,
        // While the module loads, `test` may skip a constant that is not yet initialized. Reading it throws.
        condition: `(()=>{try{return ${condition}}catch{return false}})()`,
        skipped: addUnusedFunctions(branch.skipped, functions),
      });
    }
  }
  ancestor(program, {
    IfStatement: visit,
    SwitchStatement: visit,
    ConditionalExpression: visit,
    LogicalExpression: visit,
  });
  return found;
}

function listBranches(node: AnyNode, parent: AnyNode): Branch[] {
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

const skipIf = (test: AnyNode, value: boolean, skipped: readonly Node[]): Branch => ({
  test,
  outcome: { kind: "truth", value },
  skipped,
});

/** Each arm of an `if` skips the other. One that returns also skips the rest of the block. */
function listIfBranches(statement: IfStatement, parent: AnyNode): Branch[] {
  const { test, consequent, alternate } = statement;
  const siblings = parent.type === "BlockStatement" ? parent.body : [];
  // A function can be called before the statement that declares it.
  const rest = siblings.slice(siblings.indexOf(statement) + 1).filter((each) => !isFunction(each));

  const ifTrue = [...(alternate ? [alternate] : []), ...(returns(consequent) ? rest : [])];
  const ifFalse = [consequent, ...(returns(alternate) ? rest : [])];
  return [skipIf(test, true, ifTrue), skipIf(test, false, ifFalse)];
}

/** A case is skipped if its label does not match, unless the case before it falls through. */
function listCaseBranches({ discriminant, cases }: SwitchStatement): Branch[] {
  return cases.flatMap(({ test: label, consequent }, i): Branch[] => {
    const previousEnd = cases[i - 1]?.consequent.at(-1);
    const isEnteredAlone =
      i === 0 || returns(previousEnd) || previousEnd?.type === "BreakStatement";
    if (!label || !isEnteredAlone) return [];
    return [
      { test: discriminant, outcome: { kind: "differsFromCase", label }, skipped: consequent },
    ];
  });
}

const returns = (node: AnyNode | null | undefined): boolean =>
  node?.type === "BlockStatement" ? returns(node.body.at(-1)) : node?.type === "ReturnStatement";

/** Adds to skipped code each function that only it uses, and then each that only those use, and so on. */
function addUnusedFunctions(skipped: readonly Node[], functions: readonly NamedFunction[]): Node[] {
  const off = [...skipped];
  const isNewlyOff = ({ code, uses }: NamedFunction): boolean =>
    !off.includes(code) && uses.length > 0 && uses.every(({ node }) => isWithin(node, off));

  for (let next = functions.find(isNewlyOff); next; next = functions.find(isNewlyOff))
    off.push(next.code);
  return off;
}

function listFunctions(program: Program): NamedFunction[] {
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

const isBuilder = ({ uses }: NamedFunction): boolean =>
  uses.length === 1 && uses[0]!.isCallWhileLoading;

const isFunction = ({ type }: Node): boolean => /^(Arrow)?Function/.test(type);

/** Tests whether the variables of a node can have other values each time that it runs. */
const mayRepeat = (node: Node): boolean =>
  isFunction(node) || /^(For|While|DoWhile|Class)/.test(node.type);

/** Lists the names that are declared or assigned anywhere within a node, and so are no options. */
function listVariables(scope: Node): string[] {
  const names = ["arguments"];
  full(scope, (node, _state, type) => {
    if (type === "VariablePattern" && node.type === "Identifier") names.push(node.name);
  });
  return names;
}

/** Returns an expression of options that is true only if a branch is skipped, or null if there is none. */
function formatCondition({ test, outcome }: Branch, nonOptions: string[]): string | null {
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

/** Returns the text of an expression that reads only options, even absent ones, or else null. */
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
