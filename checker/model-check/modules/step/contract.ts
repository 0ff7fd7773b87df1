/**
 * Calls the `step` of a variant module, and checks that each call keeps the contract: a step is
 * pure, and returns a valid result. Otherwise, a small mistake could become a wrong verdict. For
 * example, states share their nodes, so `node.votes.push(…)` would add the vote to other states
 * too. The author gets this error instead:
 *
 *     yield.mjs: step() mutates its input or a result of base() at yield.mjs:6 (…). Modify a copy instead.
 *
 * These checks take most of the time of a step. unchecked-step.ts has a faster step without them.
 */

import {
  runWithoutClocksOrRandomness,
  watchModuleVariables,
  type InspectableModule,
} from "#checker/core/properties/user-code/purity.ts";
import {
  stepResultKey,
  VariantModuleContractError,
} from "#checker/core/variant-steps/step-call.ts";
import {
  getCurrentCoverage,
  recordDifference,
  recordLogDifference,
} from "#checker/model-check/modules/coverage/coverage.ts";
import { findUndeclaredName } from "#checker/model-check/modules/declarations/declarations.ts";
import { formatThrownValue } from "#checker/model-check/modules/loading/evaluate.ts";
import type { CompleteModule } from "#checker/model-check/modules/types.ts";
import type {
  ConcreteTimeoutStepFunction,
  InputWithChosenTimeouts,
  StepFunctionCall,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { withOwn } from "#model/raft/update.ts";
import { escapeUntrustedText } from "#traces/util/escape.ts";
import { freeze } from "#traces/util/freeze.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { createFrozenBase, stepWithBoundedTimer } from "./base-step.ts";
import { HelperCallError, RefusedCallError } from "./helper-calls.ts";
import { assertKnownRulesOnce } from "./known-rules.ts";
import { OwnStateCodec } from "./own-state.ts";
import { assertKnownFields, findStepResultProblem, findWriteProblem } from "./result-schema.ts";
import { watchDraws } from "./watch-draws.ts";

/** A module's code, evaluated and validated. */
export interface ModuleCode {
  /** The name by which errors refer to the module. */
  readonly file: string;
  readonly module: CompleteModule;
  readonly evaluated: InspectableModule;
}

/**
 * Returns a module's step with the checks of its contract. Its result has the stored form of own-state.ts,
 * and says in `drawn` how many random timeouts the module has read.
 *
 * That step throws a `VariantModuleContractError` if the module throws, reads a clock or a random number,
 * writes to an argument or a top-level variable, or returns a malformed result.
 */
export function createContractCheckedSteps(code: ModuleCode): ContractCheckedSteps {
  const checker = new ContractChecker(code.file, code.module, code.evaluated);
  return {
    checked: (before, input, rules) => checker.step(before, input, rules, { validates: true }),
    unvalidated: (before, input, rules) => checker.step(before, input, rules, { validates: false }),
  };
}

interface ContractCheckedSteps {
  readonly checked: ConcreteTimeoutStepFunction;
  /**
   * A faster step that skips the validation of its result. Use that result only to compare it with
   * a validated one.
   */
  readonly unvalidated: ConcreteTimeoutStepFunction;
}

type StepArguments = Omit<StepFunctionCall, "result">;

class ContractChecker {
  readonly #codec: OwnStateCodec;
  readonly #findChangedVariable: () => string | null;
  /** The module's `base`, which records each call in `#lastBaseCall`. */
  readonly #base: ConcreteTimeoutStepFunction;
  #lastBaseCall: StepFunctionCall | undefined;
  /** The arguments of the step that is running. */
  #given: Omit<StepArguments, "rules"> | undefined;

  constructor(
    readonly file: string,
    readonly module: CompleteModule,
    readonly evaluated: InspectableModule,
  ) {
    this.#codec = new OwnStateCodec(module);
    this.#findChangedVariable = watchModuleVariables(evaluated.readVariables);
    const base = createFrozenBase(this.#codec.initialOwn);
    this.#base = (node, input, rules) => {
      if (rules !== this.#lastBaseCall?.rules) assertKnownRulesOnce(rules);
      const result = base(node, input, rules);
      this.#assertKnownFields(node, input);
      this.#lastBaseCall = { node, input, rules, result };
      return result;
    };
  }

  step(
    before: NodeState,
    input: InputWithChosenTimeouts,
    rules: RaftRules,
    { validates }: { validates: boolean },
  ): RaftStepResult {
    const node = freeze(withOwn(before, before.own ?? this.#codec.initialOwn));
    const call = { node, input: freeze(input), rules: freeze(rules) };
    const { countedInput, countDrawn } = watchDraws(input);
    this.#given = { node, input: countedInput };
    const returned = this.#callPurely(call, countedInput);

    // Most steps only pass on their arguments and the result. Such a result needs neither
    // validation nor a comparison with the built-in step.
    const isBuiltIn = this.#isResultOfBase(returned, call, countedInput);
    if (!isBuiltIn && validates) this.#assertValidResult(returned, before, call);
    const result = freeze(returned as RaftStepResult);
    this.#assertValidWrites(result, before, call);
    const drawn = countDrawn();

    // A module's only change may be its `storage`. So a step with a pending write counts as a difference from
    // the built-in rules, even if the module waits for the write just as they do.
    const { disk } = result.node;
    if (this.module.storage && disk && disk.status !== "idle") recordDifference();
    if (!isBuiltIn && getCurrentCoverage()?.differs === false) this.#compareWithBase(result, call);

    return this.#codec.completeResult(before, result, drawn);
  }

  #assertKnownFields(node: NodeState, input: InputWithChosenTimeouts): void {
    const given = this.#given!;
    assertKnownFields("node", node, given.node);
    assertKnownFields("input", input, given.input);
    const delivered = given.input.kind === "deliver" ? given.input.message : undefined;
    if (input.kind === "deliver") assertKnownFields("message", input.message, delivered);
  }

  #callPurely(call: StepArguments, countedInput: InputWithChosenTimeouts): unknown {
    let returned: unknown;
    try {
      returned = runWithoutClocksOrRandomness(() =>
        this.module.step(call.node, countedInput, call.rules, this.#base),
      );
    } catch (error) {
      const problem = describeStepFailure(error, this.evaluated.locateError(error), this.module);
      // Such a call is wrong in any state, so the input and the node would only distract.
      if (error instanceof RefusedCallError) throw new UsageError(`${this.file}: ${problem}`);
      throw new VariantModuleContractError(this.file, problem, call, error);
    }
    // A promise is reported as a malformed result, unless its rejection ends the process first.
    if (returned instanceof Promise) returned.catch(() => undefined);

    const variable = this.#findChangedVariable();
    if (variable === null) return returned;
    const problem = `step() changes the top-level variable "${variable}". Store the module's state in node.own instead.`;
    throw new VariantModuleContractError(this.file, problem, call);
  }

  /** Tests whether a step has returned what `base` gave for the step's own arguments, or a copy of that. */
  #isResultOfBase(
    returned: unknown,
    { node, rules }: StepArguments,
    countedInput: InputWithChosenTimeouts,
  ): boolean {
    const last = this.#lastBaseCall;
    if (last?.node !== node || last.input !== countedInput || last.rules !== rules) return false;
    const returnedNode = (returned as Partial<RaftStepResult> | null | undefined)?.node;
    return returnedNode === last.result.node && isJsonEqual(last.result, returned);
  }

  #assertValidResult(returned: unknown, before: NodeState, call: StepArguments): void {
    const problem =
      findStepResultProblem(returned, before, call.rules) ??
      findUndeclaredName(returned as RaftStepResult, this.module) ??
      findUnprintableText(returned as RaftStepResult);
    if (problem === null) return;
    const message = `step() returned a malformed result: ${problem}`;
    throw new VariantModuleContractError(this.file, message, call);
  }

  #assertValidWrites({ node }: RaftStepResult, before: NodeState, call: StepArguments): void {
    if (node.disk === undefined || node.disk === before.disk) return;
    const problem = findWriteProblem(node.disk, call.rules);
    if (problem === null) return;
    const message = `storage.writes() returned a malformed write: ${problem}`;
    throw new VariantModuleContractError(this.file, message, call);
  }

  /**
   * Records whether a step differs from the built-in step. If no step ever does, the check has not
   * exercised the module's change, and must not pass.
   */
  #compareWithBase(result: RaftStepResult, { node, input, rules }: StepArguments): void {
    const builtIn = stepWithBoundedTimer(node, input, rules);
    if (this.#describeEffect(result) !== this.#describeEffect(builtIn)) recordDifference();
    else if (!isJsonEqual(result.events, builtIn.events)) recordLogDifference();
  }

  /** Returns a key for what a step does to the protocol, which excludes `own` and log lines. */
  #describeEffect(result: RaftStepResult): string {
    const node = this.#codec.canonicalize({ ...result.node, own: this.#codec.initialOwn });
    return stepResultKey({ ...result, node, events: [], panic: result.panic ?? null });
  }
}

/** Describes a string in a result that a counterexample could not show as it is, if any. */
function findUnprintableText({ node: { own = {} }, sent, events }: RaftStepResult): string | null {
  const owns = [own, ...sent.map((message) => message.own ?? {})];
  const ownValues = owns.flatMap((each) => Object.values(each).flat());
  for (const container of [Object.keys(own), ownValues, ...sent, ...events]) {
    for (const value of Object.values(container))
      if (typeof value === "string" && escapeUntrustedText(value) !== value)
        return `expected plain text on one line, got ${JSON.stringify(value)}`;
  }
  return null;
}

/** V8's messages for a write to a frozen object. */
const frozenWrite = /read only property|not extensible|Cannot (delete|redefine) property/;

/** @param place - " at FILE:LINE", or "" if that is unknown. */
function describeStepFailure(error: unknown, place: string, { storage }: CompleteModule): string {
  const thrower = storage ? "step() or a function of storage" : "step()";
  if (error instanceof HelperCallError) return `${error.message}${place}`;
  if (error instanceof TypeError && frozenWrite.test(error.message))
    return `${thrower} mutates its input or a result of base()${place} (${error.message}). Modify a copy instead.`;
  // `structuredClone` cannot copy the proxy of watch-draws.ts.
  if (error instanceof Error && error.name === "DataCloneError")
    return `step() clones input.draws${place}; copy the input with { ...input } instead`;
  return `${thrower} threw ${formatThrownValue(error)}${place}`;
}
