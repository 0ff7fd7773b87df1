/**
 * Turns a module's code into validated data. It runs the code, checks the fields of the exported
 * `variant`, and returns a `ParsedModule`. The code is either a compiled file (`parseScript`) or an
 * object, such as a mutant (`parseObject`).
 *
 * load.ts describes the steps before and after this one.
 */

import { basename } from "node:path";

import { callUserCode } from "#checker/core/properties/user-code/user-calls.ts";
import { applyDeclarations } from "#checker/model-check/modules/declarations/declared-rules.ts";
import {
  moduleFields,
  findModuleProblem,
} from "#checker/model-check/modules/declarations/module-fields.ts";
import type { ModuleCode } from "#checker/model-check/modules/step/contract.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { withSetting, type RaftVariant } from "#model/cluster/variants/variants.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { toPlainData, omitHelpers, findMisplacedField } from "#traces/util/plain-data.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { completeModule } from "./complete-module.ts";
import { evaluateModule, type EvaluatedModule } from "./evaluate.ts";

/**
 * The data that a worker thread needs to instantiate a module without reading the user's files
 * again.
 */
export interface ModuleSource {
  readonly file: string;
  readonly script: string;
}

export interface ParsedModule extends ModuleCode {
  /** The compiled code of a file, or null for a mutant or an object passed to the API. */
  readonly script: string | null;
  readonly evaluated: EvaluatedModule;
  /** The fields as its author wrote them. Unlike `module`, they may lack a step. */
  readonly written: VariantModule<unknown>;
}

/** Returns a built-in variant or a mutant, or throws a `UsageError`. */
export type ResolveBase = (name: string) => RaftVariant;

export const formatStep = (module: { readonly step?: unknown }): string => String(module.step);

export function parseScript({ file, script }: ModuleSource): ParsedModule {
  const evaluated = evaluateModule(file, script, true);
  return { file, script, evaluated, ...parseModule(file, evaluated) };
}

/**
 * Parses a module that has no file. With no source to inspect, it has no variables to watch and no
 * statements to measure.
 */
export function parseObject(file: string, module: VariantModule<unknown>): ParsedModule {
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

/** Returns the plain data by which tasks and traces refer to a module. */
export function describeVariant(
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
