/**
 * Keeps the modules that this thread has loaded, by hash. Tasks and traces are plain data, and
 * carry only that hash, in `rules.module`. The functions here look up the code behind it.
 *
 * `registerModule` also builds the forms in which searches call a module: single steps for random
 * searches and replays, and audited transitions for exhaustive searches.
 */

import { linearizableReadsInvariant } from "#checker/core/properties/invariants.ts";
import { listNestedObjectValues } from "#checker/core/properties/user-code/purity.ts";
import {
  findLoadedModule,
  registerVariantModuleTransitions,
  type LoadedModule,
} from "#checker/core/variant-steps/loaded-module.ts";
import {
  isSameStepResult,
  describeFirstDifference,
  VariantModuleContractError,
  type VariantSteps,
} from "#checker/core/variant-steps/step-call.ts";
import { runWithoutCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import type { ModuleStatement } from "#checker/model-check/modules/coverage/instrument.ts";
import { createDesign } from "#checker/model-check/modules/declarations/design.ts";
import { listUnusedProperties } from "#checker/model-check/modules/declarations/property-fields.ts";
import { rejectCommitBeforeSync } from "#checker/model-check/modules/declarations/storage.ts";
import { FirstTimeoutGuard } from "#checker/model-check/modules/lint/own-timeouts.ts";
import { hasUserModule, findMutantModule } from "#checker/model-check/modules/mutants.ts";
import { createCheckedVariantTransitions } from "#checker/model-check/modules/step/audited-transitions.ts";
import {
  createContractCheckedSteps,
  type ModuleCode,
} from "#checker/model-check/modules/step/contract.ts";
import {
  findTermAndIndexConstants,
  type TermAndIndexConstants,
} from "#checker/model-check/modules/step/source-constants.ts";
import { createVariantSteps } from "#checker/model-check/modules/step/unchecked-step.ts";
import type { CompleteModule } from "#checker/model-check/modules/types.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { StepFunctionCall } from "#model/raft/inputs.ts";
import type { VariantModuleState } from "#model/raft/node.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { createCheckedStart } from "./checked-start.ts";
import { parseScript, type ParsedModule } from "./parse.ts";

/** A module, with all that this file derives from its code. */
export interface CompiledModule extends LoadedModule, Pick<ParsedModule, "file" | "script"> {
  readonly constants: TermAndIndexConstants;
  /** The statements whose coverage is measured. Only a file has any. */
  readonly statements: readonly ModuleStatement[];
  /**
   * The names of exported properties that are missing from the module's `invariants`, and so would
   * not be checked.
   */
  readonly unusedProperties: readonly string[];
  /** True if the module has no `step`, so that the built-in one runs. */
  readonly omitsStep?: boolean;
}

export const findCompiledModule = (hash: string | undefined) =>
  findLoadedModule(hash) as CompiledModule | undefined;

/** Lists the constants in a loaded module's source with which it may compare terms. */
export const listTermConstants = ({ rules: { module } }: RaftVariant): readonly number[] =>
  findCompiledModule(module)?.constants.terms ?? [];

/** Lists the statements of a loaded module. Returns null for built-in rules. */
export const listModuleStatements = ({ rules: { module } }: RaftVariant) =>
  findCompiledModule(module)?.statements ?? null;

/** Returns the compiled code of a module that was loaded from a file, and otherwise null. */
export const findModuleScript = (hash?: string): string | null =>
  findCompiledModule(hash)?.script ?? null;

/** Tests whether a variant is a module that a script has passed as an object, so that it has no source. */
export const isModuleObject = ({ rules }: RaftVariant): boolean =>
  hasUserModule(rules) && findModuleScript(rules.module) === null;

/** Tests whether a loaded module has other code, such as an invariant, but no step. */
export const omitsStep = ({ rules: { module } }: RaftVariant): boolean =>
  findCompiledModule(module)?.omitsStep ?? false;

/** Lists the exports of a module's file that hold a property which is not one of its invariants. */
export const listUncheckedExports = ({ rules: { module } }: RaftVariant): readonly string[] =>
  findCompiledModule(module)?.unusedProperties ?? [];

/** Builds all the forms in which the checker runs a module, and makes them available on this thread. */
export function registerModule(parsed: ParsedModule, hash: string): CompiledModule {
  const { file, script, module, written, evaluated } = parsed;

  // One step with given timeouts, for random searches and replays.
  const { checked, unvalidated } = createContractCheckedSteps(parsed);
  const steps = createVariantSteps(module, checked);
  // All results of a step, audited, for exhaustive searches.
  const values = listNestedObjectValues(evaluated.readVariables());
  const constants = findTermAndIndexConstants(evaluated.code, values);
  const timeoutGuard = new FirstTimeoutGuard(file, evaluated.code);
  const audited = { file, step: checked, unvalidated, constants };
  const branches = createCheckedVariantTransitions(audited, timeoutGuard);

  const loaded: CompiledModule = {
    ...pickDefined(module, ["durable", "quorum", "messages", "inputs"]),
    own: module.own as VariantModuleState | undefined,
    timing: describeTiming(module),
    steps: {
      ...steps,
      assertCredible(calls, property) {
        repeatOnNewCopy(parsed, calls);
        rejectCommitBeforeSync(parsed, calls, property);
      },
    },
    branches,
    start: findMutantModule(hash) ? undefined : createCheckedStart(parsed, branches, timeoutGuard),
    // Tasks compare properties by identity, so a module that is loaded again keeps its invariants.
    design: findCompiledModule(hash)?.design ?? createDesign(parsed),
    constants,
    statements: evaluated.statements,
    file,
    script,
    unusedProperties: listUnusedProperties(evaluated),
    omitsStep: written.step === undefined,
  };
  registerVariantModuleTransitions(hash, loaded);
  return loaded;
}

const createSteps = (code: ModuleCode): VariantSteps =>
  createVariantSteps(code.module, createContractCheckedSteps(code).checked);

/**
 * Returns a module's `timing`, with the names of the properties that may assume it: linearizable
 * reads and the module's invariants.
 */
function describeTiming({ timing, invariants = [] }: CompleteModule): LoadedModule["timing"] {
  const properties = [linearizableReadsInvariant, ...invariants].map(({ name }) => name);
  return timing && { ...timing, properties };
}

/**
 * Repeats calls on a newly loaded copy of a module, and throws if a result differs. That reveals mutable
 * state in a closure or a private field, which we cannot watch. Only a file can be loaded anew.
 */
function repeatOnNewCopy({ file, script }: ParsedModule, calls: readonly StepFunctionCall[]): void {
  if (script === null) return;
  const { checked, unchecked } = createSteps(parseScript({ file, script }));
  for (const call of calls) {
    // The two forms of a step represent the module's initial `own` differently.
    const results = runWithoutCoverage(() =>
      [checked, unchecked].map((form) => form(call.node, call.input, call.rules)),
    );
    if (results.some((result) => isSameStepResult(result, call.result))) continue;
    const difference = describeFirstDifference(results[0]!, call.result);
    const problem = `step() is impure: it depends on its earlier calls. In a newly loaded copy, ${difference}. Store the module's state in node.own instead.`;
    throw new VariantModuleContractError(file, problem, call);
  }
}
