/** Helpers for reading the syntax tree of a module that esbuild has bundled. */

import { parse, type AnyNode, type Node, type Program } from "acorn";
import { simple } from "acorn-walk";
import { attempt } from "es-toolkit";

/** JavaScript code with its syntax tree. */
export interface ParsedCode {
  readonly program: Program;
  /** Returns the code of a node, or of any other range. */
  readonly textOf: (range: Pick<Node, "start" | "end">) => string;
}

export const parseCode = (code: string): ParsedCode => ({
  program: parse(code, { ecmaVersion: "latest", locations: true }),
  textOf: ({ start, end }) => code.slice(start, end),
});

/** Parses the text of a function expression or of a method. Returns null for native code. */
export function parseFunction(text: string): ParsedCode | null {
  const [, asExpression] = attempt(() => parseCode(`(${text})`));
  return asExpression ?? attempt(() => parseCode(`({${text}})`))[1];
}

/** Tests whether a node is one of `containers`, or lies inside one. */
export const liesInside = (node: Node, containers: Iterable<Node>): boolean =>
  [...containers].some(({ start, end }) => start <= node.start && node.end <= end);

/** Lists the variables that the code reads, other than to export them. */
export function listUsedNames({ program }: ParsedCode): string[] {
  const names: string[] = [];
  for (const statement of program.body)
    if (!listsExports(statement, ["variant", "property", "properties"]))
      simple(statement, { Identifier: ({ name }) => void names.push(name) });
  return names;
}

/** Tests whether a node is an identifier with one of these names. */
export const isNamed = (node: AnyNode, ...names: string[]): boolean =>
  node.type === "Identifier" && names.includes(node.name);

/** Tests whether a node is a property of an object literal, with one of these names. */
export const hasKey = (node: AnyNode, ...names: string[]): boolean =>
  node.type === "Property" && isNamed(node.key, ...names);

/**
 * Recognizes the two statements in which esbuild lists the exports of the main file:
 * `__export(exports, { variant: … })` and `0 && (module.exports = { … })`. They mention every exported
 * helper, but do not make it run.
 *
 * @param expected - The main file exports one of these.
 */
export function listsExports(statement: AnyNode, expected = ["variant"]): boolean {
  if (statement.type !== "ExpressionStatement") return false;
  const { expression } = statement;
  if (expression.type === "LogicalExpression") return expression.left.type === "Literal";
  if (expression.type !== "CallExpression" || !isNamed(expression.callee, "__export")) return false;

  const list = expression.arguments[1];
  return (
    list?.type === "ObjectExpression" && list.properties.some((each) => hasKey(each, ...expected))
  );
}

/** A finding of a lint rule: a message for the module's author, and the code that it is about. */
export interface Mistake {
  readonly problem: string;
  readonly node: Node;
}
