/**
 * Calls the functions of a user's property, and turns their mistakes into clear errors.
 *
 * Such a function may throw, read a field that does not exist, or return `false` where null is
 * expected. It may also be impure, for example by counting elections in a top-level variable. That
 * would silently give wrong verdicts, because a search shows it the states of many executions in no
 * fixed order, and caches its results. So some calls are also *audited*: they are repeated without
 * clocks and random numbers, and must give the same result and leave the file's variables unchanged.
 */

import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import {
  runWithoutClocksOrRandomness,
  watchModuleVariables,
  type InspectableModule,
} from "./purity.ts";
import { UnknownFieldError } from "./strict-view.ts";
import { callUserCode } from "./user-calls.ts";

/** The code that defines a property. */
export interface PropertySource extends InspectableModule {
  /** A wrapper through which every call of that code is made. */
  readonly runCall?: (call: () => unknown) => unknown;
}

/** Calls the functions of one property. Each method throws a `UsageError` if the function misbehaves. */
export class GuardedCalls {
  #calls = 0;
  readonly #findChangedVariable: ReturnType<typeof watchModuleVariables> | undefined;

  /**
   * @param name - The property's name.
   * @param origin - The file or API option that defines it. Error messages begin with this.
   */
  constructor(
    private readonly name: string,
    private readonly origin: string,
    private readonly source?: PropertySource,
  ) {
    this.#findChangedVariable = source && watchModuleVariables(source.readVariables);
  }

  /** Calls a function that must return the description of a violation, or null. */
  runCheck(functionName: string, call: () => unknown): string | null {
    const result = this.callAudited(functionName, call);
    if (result === null) return null;
    if (typeof result === "string" && result.trim() !== "") return toPlainLine(result);
    throw this.#createError(
      `${functionName} returned ${describeValue(result)}; expected a description of the violation, or null.`,
    );
  }

  /** Calls a function that must return a boolean. */
  runTest(functionName: string, call: () => unknown): boolean {
    const result = this.callAudited(functionName, call);
    if (typeof result === "boolean") return result;
    throw this.#createError(
      `${functionName} returned ${describeValue(result)}; expected a boolean.`,
    );
  }

  /** Calls a function whose result the caller validates. */
  callAudited(functionName: string, call: () => unknown): unknown {
    const result = this.#call(functionName, call);
    this.#calls += 1;

    // An audit is slow. It covers every violation, but of the other calls only the 1st, 8th, 27th, and so on.
    const reportsViolation = typeof result === "string";
    const isCube = Number.isInteger(Math.cbrt(this.#calls));
    if (reportsViolation || isCube) this.#audit(functionName, call, result);
    return result;
  }

  #audit(functionName: string, call: () => unknown, result: unknown): void {
    const repeated = this.#call(functionName, () => runWithoutClocksOrRandomness(call));
    const variable = this.#findChangedVariable?.();
    const rule =
      "A property must be pure, because it sees the states of many executions in no fixed order.";
    if (variable)
      throw this.#createError(`the top-level variable "${variable}" has changed. ${rule}`);
    if (describeValue(repeated) !== describeValue(result))
      throw this.#createError(
        `${functionName} returned two different results for one state. ${rule}`,
      );
  }

  #call(functionName: string, call: () => unknown): unknown {
    const { origin, source } = this;
    try {
      const result = callUserCode(origin, () => (source?.runCall ? source.runCall(call) : call()));
      // An async function is an error. Its unhandled rejection would end the thread before we can say so.
      if (result instanceof Promise) result.catch(() => undefined);
      return result;
    } catch (error) {
      const location = source?.locateError(error) ?? "";
      if (error instanceof UnknownFieldError)
        throw this.#createError(`${functionName}${location} reads ${error.message}.`);
      const thrown = error instanceof Error ? String(error) : describeValue(error);
      throw this.#createError(`${functionName} threw ${thrown}${location}.`);
    }
  }

  #createError(problem: string): UsageError {
    return new UsageError(`${this.origin}: ${this.name}: ${problem}`);
  }
}

function describeValue(value: unknown): string {
  if (value === undefined) return "nothing";
  if (value instanceof Promise) return "a promise";
  if (typeof value === "string")
    return value.trim() === "" ? "an empty string" : JSON.stringify(value);
  if (value === null || typeof value === "number" || typeof value === "boolean")
    return String(value);
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}
