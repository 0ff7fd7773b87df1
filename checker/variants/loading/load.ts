/**
 * Loads variants that are defined by code: a module file, a mutant, or an object passed to the API.
 * A file takes four steps:
 *
 * 1. `compileModule` bundles the file and its imports into a script, and hashes their sources.
 * 2. `parseScript` runs the script, and validates the fields of the module that it exports.
 * 3. `describeVariant` returns the plain data, with the hash, by which tasks and traces refer to the module.
 * 4. `registerModule` stores the module's functions under that hash, and `loadVariant` attaches them.
 *
 * Loading a variant runs its code, so only variants that the user specifies may be loaded. Traces
 * and queued jobs are untrusted, so they identify a module only by its hash.
 * `ensureVariantModuleLoaded` looks up that hash among the mutants and the loaded modules.
 */

import { basename } from "node:path";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

import { linearizableReadsInvariant } from "#checker/core/properties/invariants.ts";
import {
  listNestedObjectValues,
  watchModuleVariables,
} from "#checker/core/properties/user-code/purity.ts";
import { callUserCode } from "#checker/core/properties/user-code/user-calls.ts";
import {
  findLoadedModule,
  getVariantSteps,
  registerVariantModuleTransitions,
  resolveModule,
  type LoadedModule,
} from "#checker/core/variant-steps/loaded-module.ts";
import {
  describeFirstDifference,
  isSameStepResult,
  VariantModuleContractError,
  type StepFunctionCall,
  type VariantSteps,
} from "#checker/core/variant-steps/step-call.ts";
import { runWithoutCoverage } from "#checker/variants/coverage/coverage.ts";
import type { ModuleStatement } from "#checker/variants/coverage/instrument.ts";
import { applyDeclarations } from "#checker/variants/declarations/declared-rules.ts";
import { createDesign } from "#checker/variants/declarations/design.ts";
import { findModuleProblem, moduleFields } from "#checker/variants/declarations/module-fields.ts";
import { listUnusedProperties } from "#checker/variants/declarations/property-fields.ts";
import { rejectCommitBeforeSync } from "#checker/variants/declarations/storage.ts";
import { findMistakeInFunctions, listDeclaredNames } from "#checker/variants/lint/lint.ts";
import { FirstTimeoutGuard } from "#checker/variants/lint/own-timeouts.ts";
import { findMutantModule, hasUserModule } from "#checker/variants/mutants.ts";
import { createCheckedVariantTransitions } from "#checker/variants/step/audited-transitions.ts";
import { createContractCheckedSteps, type ModuleCode } from "#checker/variants/step/contract.ts";
import {
  findTermAndIndexConstants,
  type TermAndIndexConstants,
} from "#checker/variants/step/source-constants.ts";
import { createVariantSteps } from "#checker/variants/step/unchecked-step.ts";
import type { CompleteModule, VariantModule } from "#checker/variants/types.ts";
import { withSetting, type RaftVariant, type Rollout } from "#model/cluster/variants/variants.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import type { VariantModuleState } from "#model/raft/node.ts";
import { toPlainLine } from "#traces/util/format.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import {
  findMisplacedField,
  omitHelpers,
  readFields,
  toPlainData,
} from "#traces/util/plain-data.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { createCheckedStart } from "./checked-start.ts";
import { compileModule, hashSourceTexts } from "./compile.ts";
import { completeModule } from "./complete-module.ts";
import { evaluateModule, type EvaluatedModule } from "./evaluate.ts";
import { hashRollout, joinVariants } from "./join-variants.ts";

/** A module, with all that this file derives from its code. */
interface CompiledModule extends LoadedModule {
  readonly constants: TermAndIndexConstants;
  /** The statements whose coverage is measured. Only a file has any. */
  readonly statements: readonly ModuleStatement[];
  /** The compiled code of a file, or null for a mutant or an object passed to the API. */
  readonly script: string | null;
  /** The names under which its file exports properties that are not among its invariants. */
  readonly unusedProperties: readonly string[];
  /** Whether its author has written no step. */
  readonly omitsStep?: boolean;
}

const findCompiledModule = (hash: string | undefined) =>
  findLoadedModule(hash) as CompiledModule | undefined;

/**
 * The data that a worker thread needs to instantiate a module without reading the user's files
 * again.
 */
interface ModuleSource {
  readonly file: string;
  readonly script: string;
}

interface ParsedModule extends ModuleCode, Pick<CompiledModule, "script"> {
  readonly evaluated: EvaluatedModule;
  /** The fields as its author wrote them. Unlike `module`, they may lack a step. */
  readonly written: VariantModule<unknown>;
}

/** Returns a built-in variant or a mutant, or throws a `UsageError`. */
type ResolveBase = (name: string) => RaftVariant;

/** For each object that has been loaded, its hash, and a test of whether it has changed since. */
const loadedObjects = new WeakMap<object, { hash: string; findChange: () => string | null }>();

/**
 * Returns the key under which a module's source is stored with `setEnvironmentData`. Node copies
 * that data to every worker thread that is started afterward.
 */
const sourceKey = (hash: string) => `quorate module ${hash}`;

/**
 * Loads a module's file.
 *
 * @throws UsageError if the code cannot be compiled or is not a valid variant.
 */
export function loadVariantModuleFile(file: string, resolveBase: ResolveBase): RaftVariant {
  const { script, hash } = compileModule(file);
  const parsed = parseScript({ file, script });
  const variant = describeVariant(parsed, hash, resolveBase);
  registerModule(parsed, hash);
  setEnvironmentData(sourceKey(hash), { file, script } satisfies ModuleSource);
  return loadVariant(variant);
}

/** Loads a module that was passed as an object. It can run only on the calling thread. */
export function loadVariantModuleObject(
  module: VariantModule<unknown>,
  resolveBase: ResolveBase,
): RaftVariant {
  const fields = toPlainData(module, "variant");
  const mistake = findMistakeInFunctions(fields, listDeclaredNames(fields));
  if (mistake !== null) throw new UsageError(`variant: ${mistake}.`);

  const parsed = parseObject("variant", module);
  const findChange = watchModuleVariables(() => ({ module, ...readFields(module, "variant") }));
  const hash = chooseObjectHash(module);
  const variant = describeVariant(parsed, hash, resolveBase);
  registerModule(parsed, hash);
  loadedObjects.set(module, { hash, findChange });
  return loadVariant(variant);
}

/** An object has no file to hash, so it keeps the hash that it was given until its values change. */
function chooseObjectHash(module: VariantModule<unknown>): string {
  const earlier = loadedObjects.get(module);
  if (earlier !== undefined && earlier.findChange() === null) return earlier.hash;

  // Closures with the same source text can behave differently, so rehash until the hash is unused.
  let hash = hashSourceTexts([formatStep(module)]);
  while (findCompiledModule(hash) !== undefined) hash = hashSourceTexts([hash]);
  return hash;
}

const formatStep = (module: { readonly step?: unknown }): string => String(module.step);

function parseScript({ file, script }: ModuleSource): ParsedModule {
  const evaluated = evaluateModule(file, script, true);
  return { file, script, evaluated, ...parseModule(file, evaluated) };
}

function parseObject(file: string, module: VariantModule<unknown>): ParsedModule {
  const evaluated = {
    exports: { variant: module },
    unusedExports: {},
    code: formatStep(module),
    statements: [],
    readVariables: () => ({}),
    locateError: () => "",
  };
  return { file, script: null, evaluated, ...parseModule(file, evaluated) };
}

/**
 * Makes the module of a variant available on this thread.
 *
 * @returns The module, or null if the variant has built-in rules.
 * @throws UsageError if no module with the variant's hash has been loaded.
 */
export function ensureVariantModuleLoaded({
  name,
  rules,
  rollout,
}: Pick<RaftVariant, "name" | "rules" | "rollout">): CompiledModule | null {
  const hash = rules.module;
  if (hash === undefined) return null;
  if (rollout !== undefined && hashRollout(rollout) === hash)
    return ensureJoined(name, rollout, hash);
  const loaded = findCompiledModule(hash);
  if (loaded !== undefined) return loaded;
  const mutant = findMutantModule(hash);
  if (mutant !== undefined) return registerModule(parseObject(name, mutant), hash);
  const source = getEnvironmentData(sourceKey(hash)) as ModuleSource | undefined;
  if (source !== undefined) return registerModule(parseScript(source), hash);
  throw new UsageError(
    `the variant module ${name} (hash ${hash}) is not loaded. Specify the module with --variant.`,
  );
}

/** For the module of each rollout, those of the two variants that it has joined. */
const joinedModules = new WeakMap<CompiledModule, readonly (CompiledModule | null)[]>();

/**
 * Returns the module of a rollout. An object that is loaded again keeps its hash, although a variable of its
 * closure may have changed. The variants are then joined again, or the rollout would answer from stale caches.
 */
function ensureJoined(name: string, rollout: Rollout, hash: string): CompiledModule {
  const ends = [rollout.from, rollout.to].map(ensureVariantModuleLoaded);
  const known = findCompiledModule(hash);
  if (known && joinedModules.get(known)!.every((end, i) => end === ends[i])) return known;

  const joined = joinVariants(name, rollout, ensureVariantModuleLoaded);
  const module = { ...joined, statements: [], unusedProperties: [], script: null };
  joinedModules.set(module, ends);
  registerVariantModuleTransitions(hash, module);
  return module;
}

/**
 * Returns a variant with the code of its module, if it has one, so that a model can be built from it.
 *
 * @throws UsageError if no module with the variant's hash has been loaded.
 */
export function loadVariant(variant: RaftVariant): RaftVariant {
  if (ensureVariantModuleLoaded(variant) === null) return variant;
  return { ...variant, rules: resolveModule(variant.rules) };
}

/**
 * Returns the forms of a variant's step function, whether it is built in or a module.
 *
 * @throws UsageError if the variant's module has not been loaded.
 */
export function loadVariantSteps(variant: RaftVariant): VariantSteps {
  ensureVariantModuleLoaded(variant);
  return getVariantSteps(variant);
}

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
function registerModule(parsed: ParsedModule, hash: string): CompiledModule {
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
    script,
    unusedProperties: listUnusedProperties(evaluated),
    omitsStep: written.step === undefined,
  };
  registerVariantModuleTransitions(hash, loaded);
  return loaded;
}

const createSteps = (code: ModuleCode): VariantSteps =>
  createVariantSteps(code.module, createContractCheckedSteps(code).checked);

/** Adds to a module's bounds on time the names of the properties that may rely on them. */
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

/** Returns the plain data by which tasks and traces refer to a module. */
function describeVariant(
  { file, module, written }: ParsedModule,
  hash: string,
  resolveBase: ResolveBase,
): RaftVariant {
  let extended: RaftVariant;
  try {
    extended = resolveBase(module.extends);
  } catch (error) {
    if (error instanceof UsageError)
      throw new UsageError(`${file}: variant.extends: ${error.message}`);
    throw error;
  }
  // A module with `storage` is checked under power losses, so its base needs rules that model them too.
  if (module.storage && !mayLoseWrites(extended.rules))
    extended = withSetting(extended, "", { fsync: "beforeSend" });
  return {
    name: module.name ?? toVariantName(file),
    description: toPlainLine(module.description ?? `a module that extends ${module.extends}`),
    release: extended.release,
    ...applyDeclarations(written, extended, hash),
  };
}

/** Returns the name of a variant whose file does not give one. */
export function toVariantName(path: string): string {
  const stem = basename(path).replace(/(\.variant)?\.([cm]?[jt]s|json)$/i, "");
  return (
    stem
      .replaceAll(/[^\w.+-]/g, "-")
      .replace(/^\W+/, "")
      .slice(0, 60) || "variant"
  );
}

function parseModule(
  file: string,
  { exports, unusedExports }: EvaluatedModule,
): Pick<ParsedModule, "module" | "written"> {
  const exported = exports["variant"];
  if (typeof exported !== "object" || exported === null) {
    throw new UsageError(`${file}: expected "export const variant = { extends, step }".`);
  }
  const copy = callUserCode(file, () => toPlainData(exported, `${file}: variant`));
  const fields = omitHelpers(copy, exported, moduleFields);
  const problem = callUserCode(
    file,
    () => findModuleProblem(fields) ?? findMisplacedField(exported, moduleFields, unusedExports),
  );
  if (problem !== null) throw new UsageError(`${file}: variant.${problem}.`);
  const written = fields as VariantModule<unknown>;
  const module = completeModule(written);
  const step: typeof module.step = (...args) => callUserCode(file, () => module.step(...args));
  return { module: { ...module, step }, written };
}
