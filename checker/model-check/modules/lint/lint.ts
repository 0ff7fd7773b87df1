/**
 * Finds mistakes in the code of a module or a property that a search would reveal late or never. Nothing
 * checks a module's types, so each of these lines would otherwise just have no effect:
 *
 *     if (node.role === "Leader") …        there is no such role (lint-names.ts)
 *     if (node.leader === 0) …             there is no such field (lint-fields.ts)
 *     send(result, 2, "MsgTimeoutNow");    the helper's result is unused (lint-calls.ts)
 *
 * The rules read the code as esbuild has bundled it.
 */

import { isFunction } from "es-toolkit";

import { listNestedObjectValues } from "#checker/core/properties/user-code/purity.ts";
import { listCallMistakes } from "./lint-calls.ts";
import { listUnknownFields } from "./lint-fields.ts";
import { listUnknownNames, type UnknownName } from "./lint-names.ts";
import { parseFunction, type Mistake, type ParsedCode } from "./syntax.ts";

export interface LintResult {
  readonly mistakes: readonly Mistake[];
  /**
   * Each is a mistake unless the module declares it as a message type or an input. We know that
   * only after running the module.
   */
  readonly unknownNames: readonly UnknownName[];
}

export const lint = (code: ParsedCode): LintResult => ({
  mistakes: [...listCallMistakes(code), ...listUnknownFields(code)],
  unknownNames: listUnknownNames(code),
});

/** Lists the types of message and the kinds of input of a module that has not been validated yet. */
export function listDeclaredNames(module: unknown): string[] {
  const { messages, inputs } = (module ?? {}) as { messages?: object; inputs?: object };
  return [...Object.keys(messages ?? {}), ...Object.keys(inputs ?? {})];
}

/**
 * Describes the first mistake in the functions of an object that was passed to the API, or returns null.
 *
 * @param declared - The result of `listDeclaredNames`, if the object is a module.
 */
export function findMistakeInFunctions(
  object: object,
  declared: readonly string[] = [],
): string | null {
  for (const each of listNestedObjectValues(object).filter(isFunction)) {
    const code = parseFunction(String(each));
    if (code === null) continue;
    const { mistakes, unknownNames } = lint(code);
    const first = mistakes[0] ?? unknownNames.find(({ name }) => !declared.includes(name));
    if (first !== undefined) return first.problem;
  }
  return null;
}
