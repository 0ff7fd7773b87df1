/**
 * Makes each statement of a compiled module report that it ran. A check says nothing about code that it
 * never ran, so it must be able to name those lines. Each statement gets a bit, and a call that reports it:
 *
 *     if (isStale) return ignore(node);
 *     if(ran(0));else if (isStale) if(ran(1));else return ignore(node);
 *
 * V8's own coverage cannot be used, because its counters belong to the whole thread, and reading them
 * resets those of tools like c8.
 */

import { dirname, join } from "node:path";

import type { AnyNode, Node, Program } from "acorn";
import { ancestor } from "acorn-walk";
import { sortBy } from "es-toolkit";

import { isNamed, liesInside } from "#checker/model-check/modules/lint/syntax.ts";
import type { MappedScript, SourceLine } from "#checker/model-check/modules/loading/source-map.ts";
import { toSharedPath } from "#traces/util/shared-path.ts";
import { listAssertionCode } from "./assertion-code.ts";
import { listOptionalCode, type OptionalCode } from "./constant-options.ts";
import { listRequestCode } from "./request-code.ts";
import { listSpecificationCode } from "./specification-code.ts";

/** A statement in the user's source, or an operand of `?:`, `&&` or `||` that may be skipped. */
export interface ModuleStatement {
  /** The path of the module or of a file that it imports. */
  readonly file: string;
  readonly line: number;
  /** A power of two that identifies the statement. */
  readonly bit: bigint;
  /** The bit that is set instead of `bit` if a constant option makes the statement unreachable. */
  readonly switchedOffBit: bigint;
  /**
   * Whether a check may pass although it never ran: it reports a failed assertion, is on an ignored line,
   * or is a default value, for example. A proof must run it all the same, since it can hide a bug.
   */
  readonly isExempt: boolean;
  /** Whether only a leadership transfer or a read can reach the statement (see request-code.ts). */
  readonly isForRequest: boolean;
}

/**
 * The name of the function that instrumented code calls. It returns undefined, so `if(ran(0));else
 * …` runs on.
 */
export const reporterName = "__quorateRan";

/** A statement or an operand whose coverage is measured, with its syntax node. */
interface Site extends SourceLine, Omit<ModuleStatement, "file"> {
  readonly node: AnyNode;
}

/**
 * Instruments a module. Every line keeps its number, so that errors still point to the right place.
 *
 * @returns The new code, its measured statements, and the bits that each call of the reporter sets.
 */
export function instrumentStatements(
  file: string,
  script: MappedScript,
  program: Program,
): { code: string; statements: ModuleStatement[]; reports: bigint[] } {
  const sites = listSites(program, script);
  const reports: bigint[] = [];
  const writeReport = (bits: bigint) => `${reporterName}(${reports.push(bits) - 1})`;
  const insertions = [
    ...sites.flatMap(({ node, bit }) => reportSite(node, writeReport(bit))),
    ...listOptionalCode(program).flatMap((each) => reportSwitchedOff(each, sites, writeReport)),
  ];

  const statements = sites.map(({ source, line, bit, switchedOffBit, isExempt, isForRequest }) => ({
    file: toSharedPath(join(dirname(file), source)),
    line,
    bit,
    switchedOffBit,
    isExempt,
    isForRequest,
  }));
  return { code: insertAll(script.code, insertions), statements, reports };
}

/**
 * Lists the code to measure, in source order. It omits esbuild's helpers, npm packages, and the
 * module's specifications, which are not part of a step (see specification-code.ts).
 */
function listSites(program: Program, script: MappedScript): Site[] {
  const ignoredLines = new Map(
    script.listSources().map(({ source, text }) => [source, listIgnoredLines(text)]),
  );
  const located = listParts(program).flatMap((part) => {
    const place = script.locateNode(part.node);
    return place === null ? [] : [{ ...part, ...place }];
  });
  const ignored = located.filter(({ source, line }) => ignoredLines.get(source)?.has(line));
  const exempt = [...listAssertionCode(program), ...ignored.map(({ node }) => node)];
  const specifications = listSpecificationCode(program);
  const requestCode = listRequestCode(program);

  return located
    .filter(({ node, kind }) => kind !== "container" && !liesInside(node, specifications))
    .sort((a, b) => a.node.start - b.node.start)
    .map(({ node, source, line, kind }, i, { length }) => ({
      node,
      source,
      line,
      bit: 1n << BigInt(i),
      switchedOffBit: 1n << BigInt(length + i),
      isExempt: kind === "exempt" || liesInside(node, exempt),
      isForRequest: liesInside(node, requestCode),
    }));
}

/**
 * A statement or an operand. A "container", such as a block, is not measured itself. We list it
 * because an ignore comment on its line exempts everything inside it.
 */
interface Part {
  readonly node: AnyNode;
  readonly kind: "required" | "exempt" | "container";
}

function listParts(program: Program): Part[] {
  const parts: Part[] = [];
  const addOperand = (node: AnyNode, isExempt: boolean) =>
    parts.push({ node, kind: isExempt ? "exempt" : "required" });
  ancestor(program, {
    Statement(node, _state, ancestors) {
      // Nothing may come between a label and its loop, or before the block of a function.
      const isLabeled = ancestors.at(-2)?.type === "LabeledStatement";
      const isContainer = isLabeled || containerTypes.includes(node.type);
      parts.push({ node, kind: isContainer ? "container" : "required" });
    },
    ConditionalExpression({ consequent, alternate }, _state, ancestors) {
      const isExempt = (node: AnyNode, other: AnyNode) =>
        isFallback(node, other) || keepsMappedItem(node, ancestors);
      addOperand(consequent, isExempt(consequent, alternate));
      addOperand(alternate, isExempt(alternate, consequent));
    },
    LogicalExpression({ left, operator, right }) {
      // esbuild lists the exports after `0 &&`. The operand of `??` is a default value.
      if (left.type === "Literal") parts.push({ node: right, kind: "container" });
      else addOperand(right, operator === "??" || isFallback(right, left));
    },
    // A handler in a table, as in `{ MsgVote: (node) => … }`, has neither a branch nor a statement.
    Property({ key, value }, _state, ancestors) {
      if (value.type !== "ArrowFunctionExpression" || !value.expression) return;
      // esbuild writes a getter for each export, as in `__export(exports, { variant: () => variant })`.
      const call = ancestors.at(-3);
      if (call?.type === "CallExpression" && isNamed(call.callee, "__export")) return;
      addOperand(value.body, value.params.length === 0 || isNamed(key, ...modelCallbacks));
    },
  });
  return parts;
}

/** The statements that do nothing by themselves. */
const containerTypes = ["BlockStatement", "EmptyStatement", "FunctionDeclaration"];

/** `quorum` and the functions of `storage`, which the model calls only when it needs them. */
const modelCallbacks = ["quorum", "sync", "holds", "writes"];

/** Tests whether an operand only stands in for a missing value, like the 0 in `i < first ? 0 : terms[i]`. */
const isFallback = (operand: AnyNode, other: AnyNode): boolean =>
  meansAbsent(operand) && other.type !== "Literal";

/** Tests whether an expression is 0, -1, "", null or undefined, which esbuild prints as `void 0`. */
function meansAbsent(node: AnyNode): boolean {
  if (node.type === "Literal") return node.value === 0 || node.value === "" || node.value === null;
  if (node.type !== "UnaryExpression" || node.argument.type !== "Literal") return false;
  return node.operator === "void" || (node.operator === "-" && node.argument.value === 1);
}

/**
 * Tests whether an operand leaves an item as it is, like the last `m` in `sent.map((m) => test ? x : m)`.
 *
 * @param ancestors - The nodes around the operand, ending with its conditional expression.
 */
function keepsMappedItem(operand: AnyNode, ancestors: readonly AnyNode[]): boolean {
  const [call, callback] = [ancestors.at(-3), ancestors.at(-2)];
  if (call?.type !== "CallExpression" || callback?.type !== "ArrowFunctionExpression") return false;

  const isMap = call.callee.type === "MemberExpression" && isNamed(call.callee.property, "map");
  const [item, ...others] = callback.params;
  return isMap && others.length === 0 && item?.type === "Identifier" && isNamed(operand, item.name);
}

/** Text to insert. At one position, a statement's report comes first, since it cannot go in parentheses. */
interface Insertion {
  readonly position: number;
  readonly text: string;
  readonly kind: "statement" | "expression";
}

function reportSite(node: AnyNode, report: string): Insertion[] {
  if (!/(Statement|Declaration)$/.test(node.type)) return evaluateBefore(node, report);

  // A lexical declaration cannot follow `else`. Any other statement may be the whole body of an `if` or a
  // loop, so it must remain one statement.
  const isLexical =
    node.type === "ClassDeclaration" ||
    (node.type === "VariableDeclaration" && node.kind !== "var");
  const text = isLexical ? `${report};` : `if(${report});else `;
  return [{ position: node.start, text, kind: "statement" }];
}

/** Reports the statements that a constant option switches off, so that a check does not wait for them. */
function reportSwitchedOff(
  { test, condition, skipped }: OptionalCode,
  sites: readonly Site[],
  writeReport: (bits: bigint) => string,
): Insertion[] {
  let bits = 0n;
  for (const { node, switchedOffBit } of sites)
    if (liesInside(node, skipped)) bits |= switchedOffBit;
  return bits === 0n ? [] : evaluateBefore(test, `${condition}&&${writeReport(bits)}`);
}

/** Turns an expression `x` into `(code,x)`. */
const evaluateBefore = ({ start, end }: Node, code: string): Insertion[] => [
  { position: start, text: `(${code},`, kind: "expression" },
  { position: end, text: ")", kind: "expression" },
];

function insertAll(code: string, insertions: readonly Insertion[]): string {
  const sorted = sortBy(insertions, ["position", ({ kind }) => (kind === "statement" ? 0 : 1)]);
  let result = "";
  let copiedTo = 0;
  for (const { position, text } of sorted) {
    result += code.slice(copiedTo, position) + text;
    copiedTo = position;
  }
  return result + code.slice(copiedTo);
}

/** Matches a comment such as `// c8 ignore next 3`, and captures "next" and "3". */
const ignoreComment = /\/[/*]\s*(?:c8|v8|istanbul) ignore (next|start|stop)\b(?: (\d+))?/;

/** Returns the numbers of the lines that ignore comments exempt. */
function listIgnoredLines(source: string): Set<number> {
  const lines = new Set<number>();
  let lastIgnored = 0;
  for (const [i, text] of source.split("\n").entries()) {
    const line = i + 1;
    const match = ignoreComment.exec(text);
    if (match?.[1] === "start") lastIgnored = Infinity;
    if (match?.[1] === "stop") lastIgnored = line;
    if (match?.[1] === "next") {
      // As in c8, a comment that follows code applies to its own line.
      const followsCode = text.slice(0, match.index).trim() !== "";
      lastIgnored = Math.max(lastIgnored, followsCode ? line : line + Number(match[2] ?? 1));
    }
    if (line <= lastIgnored) lines.add(line);
  }
  return lines;
}
