/**
 * The lint rules for function calls. They find these mistakes:
 *
 *     stepDown(result)                              a helper lacks an argument
 *     update(result, { commit });                   a helper's result is unused
 *     input.draws.map((draw) => (last = draw))      a side effect that may never run
 */

import type { CallExpression, Node } from "acorn";
import { simple } from "acorn-walk";

import {
  describeHelperCall,
  helperParameters,
  type HelperName,
} from "#checker/model-check/modules/step/helper-calls.ts";
import type { Mistake, ParsedCode } from "./syntax.ts";

export function listCallMistakes(code: ParsedCode): Mistake[] {
  const mistakes: Mistake[] = [];
  const report = (node: Node, problem: string | null): void => {
    if (problem !== null) mistakes.push({ problem, node });
  };
  simple(code.program, {
    CallExpression(call) {
      report(call, findSideEffectInDraws(call, code));
      report(call, findMissingArgument(call, code));
    },
    ExpressionStatement({ expression }) {
      if (expression.type === "CallExpression")
        report(expression, findUnusedResult(expression, code));
    },
  });
  return mistakes;
}

/** Returns the helper that is called, or null. esbuild prints `send(…)` as `(0, import_quorate.send)(…)`. */
export function findCalledHelper(
  { callee }: CallExpression,
  { textOf }: ParsedCode,
): HelperName | null {
  const name = /\bimport_quorate\d*\.(\w+)$/.exec(textOf(callee))?.[1];
  return name !== undefined && name in helperParameters ? (name as HelperName) : null;
}

/** Finds `stepDown(result)`, which lacks `input` and `rules`. */
function findMissingArgument(call: CallExpression, code: ParsedCode): string | null {
  const name = findCalledHelper(call, code);
  if (name === null || call.arguments.some(({ type }) => type === "SpreadElement")) return null;

  const required = helperParameters[name].filter((parameter) => !parameter.endsWith("?"));
  const missing = required[call.arguments.length];
  return missing === undefined ? null : describeHelperCall(name, `${missing} is missing`);
}

/** Finds `update(result, …);`, given a call that is a whole statement. */
function findUnusedResult(call: CallExpression, code: ParsedCode): string | null {
  const name = findCalledHelper(call, code);
  const problem = "its result is unused. A helper changes nothing, so return what it returns";
  return name === null ? null : describeHelperCall(name, problem);
}

/**
 * Finds a side effect in `input.draws.map(…)`. That `map` is lazy (see `watchDraws`), so the effect
 * may never happen.
 */
function findSideEffectInDraws(call: CallExpression, code: ParsedCode): string | null {
  const mapsDraws = /\bdraws\.map$/.test(code.textOf(call.callee));
  if (!mapsDraws || !hasSideEffect(call, code)) return null;
  return "draws.map calls its function only for the draws that are read; expected one that assigns nothing outside itself";
}

/** Tests whether the functions in a node assign or push to a variable that they do not declare. */
function hasSideEffect(node: Node, { textOf }: ParsedCode): boolean {
  const locals: Node[] = [];
  const targets: Node[] = [];
  simple(node, {
    Function: ({ params }) => locals.push(...params),
    VariableDeclarator: ({ id }) => locals.push(id),
    AssignmentExpression: ({ left }) => targets.push(left),
    UpdateExpression: ({ argument }) => targets.push(argument),
    CallExpression({ callee }) {
      if (textOf(callee).endsWith(".push")) targets.push(callee);
    },
  });

  const localNames = locals.map(textOf);
  return targets.some((target) => {
    // Of `seen.draws[0]`, this is `seen`.
    const [variable = ""] = textOf(target).split(/[.[]/);
    return !localNames.includes(variable);
  });
}
