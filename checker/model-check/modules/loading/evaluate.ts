/**
 * Runs the script of a user's module, and returns what it exports. On the way, the code is linted, and a
 * variant's is also instrumented, so that a check can tell which of its statements ran.
 *
 * A variant is identified by the hash of its sources, in traces and in caches. So it may read nothing else,
 * such as `process.env` or a file. That guards against mistakes, and is no sandbox for hostile code.
 */

import { createRequire, isBuiltin } from "node:module";
import { dirname, join, resolve } from "node:path";
import { inspect } from "node:util";
import { compileFunction } from "node:vm";

import { omit } from "es-toolkit";

import {
  hideOutsideInputs,
  runWithoutClocksOrRandomness,
  type InspectableModule,
  type ModuleTopLevelVariables,
} from "#checker/core/properties/user-code/purity.ts";
import { callUserCode } from "#checker/core/properties/user-code/user-calls.ts";
import { createReporter, recordCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import {
  instrumentStatements,
  reporterName,
  type ModuleStatement,
} from "#checker/model-check/modules/coverage/instrument.ts";
import * as helpers from "#checker/model-check/modules/helpers.ts";
import { lint, listDeclaredNames } from "#checker/model-check/modules/lint/lint.ts";
import {
  listUsedNames,
  parseCode,
  type Mistake,
  type ParsedCode,
} from "#checker/model-check/modules/lint/syntax.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { MappedScript } from "./source-map.ts";
import { userScriptName } from "./stack-frames.ts";

/** A module that has been run, but not yet validated. */
export interface EvaluatedModule extends InspectableModule {
  readonly exports: Readonly<Record<string, unknown>>;
  /**
   * The exports that the module's own code never uses. A used export is a helper, so it cannot be a
   * forgotten property.
   */
  readonly unusedExports: Readonly<Record<string, unknown>>;
  /** The compiled JavaScript code. */
  readonly code: string;
  /** The statements that report when they run, except those that ran while the module was loaded. */
  readonly statements: readonly ModuleStatement[];
}

/**
 * Runs a script that `compileModule` has returned.
 *
 * @param isVariant - False for a file of properties, which is not instrumented and may read anything.
 * @throws UsageError if the module throws, or has a mistake that lint.ts finds.
 */
export function evaluateModule(file: string, text: string, isVariant = false): EvaluatedModule {
  const script = new MappedScript(text);
  const parsed = parseCode(script.code);
  const { mistakes, unknownNames } = lint(parsed);
  rejectMistakes(mistakes, file, script);

  const { code, statements, reports } = isVariant
    ? instrumentStatements(file, script, parsed.program)
    : { code: script.code, statements: [], reports: [] };
  const locateError = (error: unknown) => script.describeErrorPlace(error);
  let loaded: LoadedScript;
  try {
    loaded = runScript(
      file,
      code,
      reports,
      listTopLevelVariables(parsed),
      new ModuleImports(file, isVariant),
    );
  } catch (error) {
    const thrown = `${locateError(error)}: ${formatThrownValue(error)}`;
    throw new UsageError(`${file}: the module threw an exception while loading${thrown}`);
  }

  const { exports, readVariables, ranStatements } = loaded;
  const declared = listDeclaredNames(exports["variant"]);
  rejectMistakes(
    unknownNames.filter(({ name }) => !declared.includes(name)),
    file,
    script,
  );

  const remaining = statements
    .filter(({ bit }) => (ranStatements & bit) === 0n)
    .map((each) => (ranStatements & each.switchedOffBit ? { ...each, isExempt: true } : each));
  const unusedExports = omit(exports, listUsedNames(parsed));
  return {
    exports,
    unusedExports,
    code: script.code,
    statements: remaining,
    readVariables,
    locateError,
  };
}

/** Throws for the first mistake in the user's own source. Those in npm packages do not count. */
function rejectMistakes(mistakes: readonly Mistake[], file: string, script: MappedScript): void {
  for (const { problem, node } of mistakes) {
    const place = script.locateNode(node);
    if (place !== null)
      throw new UsageError(`${join(dirname(file), place.source)}:${place.line}: ${problem}.`);
  }
}

/** Formats a value that a module has thrown, which need not be an `Error`, as a single line. */
export const formatThrownValue = (thrown: unknown): string =>
  thrown instanceof Error ? String(thrown) : inspect(thrown, { breakLength: Infinity });

interface LoadedScript extends Pick<EvaluatedModule, "exports" | "readVariables"> {
  /** The bits of the statements that ran. */
  readonly ranStatements: bigint;
}

/**
 * Runs CommonJS code, and records which of its statements ran.
 *
 * @param variables - The script's top-level variables. They are not visible from outside, so we
 *   append a function that reads them.
 */
function runScript(
  file: string,
  code: string,
  reports: readonly bigint[],
  variables: readonly string[],
  imports: ModuleImports,
): LoadedScript {
  const module = { exports: {} };
  const parameters = {
    module,
    exports: module.exports,
    require: (name: string) => imports.require(name),
    process: imports.require("process"),
    [reporterName]: createReporter(reports),
  };
  // In strict mode a write to a frozen argument throws instead of being ignored.
  const body = `"use strict";${code}\nreturn () => ({ ${variables.join()} });`;
  const compiled = compileFunction(body, Object.keys(parameters), { filename: userScriptName });
  const run = () =>
    Reflect.apply(compiled, undefined, Object.values(parameters)) as () => ModuleTopLevelVariables;

  const [readVariables, coverage] = recordCoverage(() =>
    runWithoutClocksOrRandomness(() => callUserCode(file, run)),
  );
  // If the module has caught the error for a forbidden import, it would go on with other settings
  // than its author expects.
  imports.assertNothingRefused();
  return { exports: { ...module.exports }, readVariables, ranStatements: coverage.statements };
}

/** Provides the imports that esbuild has not bundled: "quorate", and Node's own modules. */
class ModuleImports {
  #refusal: Error | null = null;

  constructor(
    readonly file: string,
    readonly isVariant: boolean,
  ) {}

  require(name: string): unknown {
    // The running checker supplies the helpers, so the module needs no installation beside it.
    if (name === "quorate") return importableHelpers;
    if (this.isVariant && !isBuiltin(name)) this.#refuse(`require("${name}")`);

    const required = createRequire(resolve(this.file))(name) as object;
    const imported = required === process ? processWithoutExit : required;
    if (!this.isVariant) return imported;
    return hideOutsideInputs(name.replace("node:", ""), imported, (input) => this.#refuse(input));
  }

  assertNothingRefused(): void {
    if (this.#refusal !== null) throw this.#refusal;
  }

  #refuse(input: string): never {
    this.#refusal = new Error(
      `a variant cannot use ${input}, because its source alone identifies it in traces and caches. Import its settings, as in: import config from "./config.json"`,
    );
    throw this.#refusal;
  }
}

/**
 * Throws a helpful error when a module imports a name that "quorate" does not provide. A module
 * looks a helper up on every call, and proxies are slow. So this proxy is only the prototype of
 * `importableHelpers`, and is reached only for a missing name.
 */
const unknownHelpers = new Proxy<Record<string, unknown>>(
  {},
  {
    get(target, name: string) {
      if (name in target) return target[name];
      // For `import * as quorate`, esbuild's code asks what kind of module this is.
      if (name === "__esModule") return undefined;
      throw new Error(
        `a module can import only types and ${Object.keys(helpers).sort().join(", ")} from "quorate", not ${name}`,
      );
    },
  },
);
const importableHelpers: unknown = Object.setPrototypeOf({ ...helpers }, unknownHelpers);

/** The `process` of a user's code, which cannot end the check. */
const processWithoutExit = new Proxy(process, {
  get(target, key) {
    if (key !== "exit" && key !== "abort") return Reflect.get(target, key) as unknown;
    return () => {
      throw new Error(`a module must not call process.${key}()`);
    };
  },
});

/**
 * Lists the user's top-level variables and functions, which are watched for changes. In a bundle, esbuild's
 * own helpers come first. Each file then follows a comment with its path:
 *
 *     // yield.mjs
 *     var import_quorate = require("quorate");
 *     var calls = 0;
 */
function listTopLevelVariables({ program, textOf }: ParsedCode): string[] {
  const names: string[] = [];
  let isUserFile = false;
  let previousEnd = 0;
  for (const statement of program.body) {
    const between = textOf({ start: previousEnd, end: statement.start });
    const path = between.match(/^\/\/ .*/gm)?.at(-1);
    if (path !== undefined) isUserFile = !path.includes("node_modules/");
    previousEnd = statement.end;
    if (!isUserFile) continue;

    if (statement.type === "FunctionDeclaration") names.push(statement.id.name);
    if (statement.type === "VariableDeclaration")
      for (const { id } of statement.declarations)
        if (id.type === "Identifier") names.push(id.name);
  }
  // esbuild adds these for imports and exports.
  return names.filter((name) => !name.startsWith("import_") && !name.endsWith("_exports"));
}
