/**
 * Plugins for StrykerJS. Its own runner for vitest starts a thread and loads every package for each
 * mutant, which takes far longer than the direct tests do. This one keeps them loaded.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { performance } from "node:perf_hooks";

import { sortBy } from "es-toolkit";
import { vi } from "vitest";

import { dependsOn, loadModule, unloadDependents } from "./loader.js";
import { cleanups, defined } from "./vitest.js";

/** Instrumented code reads the active mutant here, and counts which mutants each test reaches. */
const instruments = (globalThis.__stryker__ ??= {});

/** It is in Stryker's sandbox, and tells the other runners what the dry run has measured. */
const durationsFile = "test-durations.json";

const testsByFile = new Map();

/** Returns the tests of a file. It is evaluated only if it is not loaded. */
function loadTests(fileName) {
  defined.length = 0;
  loadModule(resolve(fileName));
  const tests = defined.map((test) => ({ ...test, fileName, id: `${fileName} > ${test.name}` }));
  if (tests.length > 0) testsByFile.set(fileName, tests);
  return testsByFile.get(fileName);
}

class ResidentRunner {
  static inject = ["options"];

  constructor({ resident }) {
    this.files = resident.files;
  }

  capabilities = () => ({ reloadEnvironment: true });
  init = async () => this.files.forEach(loadTests);

  async dryRun() {
    const tests = [];
    for (const { run, ...test } of this.files.flatMap(loadTests)) {
      instruments.currentTestId = test.id;
      const startMs = performance.now();
      const failureMessage = await findFailure(run);
      const status = failureMessage === undefined ? testStatus.success : testStatus.failed;
      tests.push({ ...test, status, failureMessage, timeSpentMs: performance.now() - startMs });
    }
    writeFileSync(durationsFile, JSON.stringify(tests.map((test) => [test.id, test.timeSpentMs])));
    return { status: "complete", tests, mutantCoverage: instruments.mutantCoverage };
  }

  async mutantRun({ activeMutant, mutantActivation, sandboxFileName, testFilter, hitLimit }) {
    // A static mutant takes effect while modules are evaluated, so it needs its own copies of them.
    const isStatic = mutantActivation === "static";
    if (isStatic) unloadDependents(sandboxFileName);
    // A mutant that loops throws an error at `hitLimit`, which fails its test.
    Object.assign(instruments, { activeMutant: activeMutant.id, hitCount: 0, hitLimit });
    const files = this.files.filter((file) => dependsOn(resolve(file), sandboxFileName));
    const result = await this.#runUntilFailure(files, testFilter && new Set(testFilter));
    if (isStatic) unloadDependents(sandboxFileName);
    return result;
  }

  async #runUntilFailure(files, ids) {
    const errorMessage = await findFailure(() => files.forEach(loadTests));
    if (errorMessage !== undefined) return { status: "error", errorMessage };
    const tests = files.flatMap(loadTests).filter(({ id }) => ids?.has(id) ?? true);
    // Most mutants fail a test that takes a millisecond, so the fastest ones go first.
    this.durations ??= new Map(JSON.parse(readFileSync(durationsFile, "utf8")));
    for (const [i, { id, run }] of sortBy(tests, [({ id }) => this.durations.get(id)]).entries()) {
      const failureMessage = await findFailure(run);
      if (failureMessage !== undefined)
        return { status: "killed", killedBy: [id], failureMessage, nrOfTests: i + 1 };
    }
    return { status: "survived", nrOfTests: tests.length };
  }
}

const testStatus = { success: 0, failed: 1 };

async function findFailure(run) {
  try {
    await run();
    return undefined;
  } catch (error) {
    return String(error);
  } finally {
    for (const cleanup of cleanups.splice(0)) await cleanup();
    vi.restoreAllMocks();
  }
}

/** A string with a space is wording. Every other one, such as a role or an outcome, is mutated. */
function ignoreWording({ node }) {
  const text =
    node.type === "StringLiteral"
      ? node.value
      : node.quasis?.map(({ value }) => value.raw).join("");
  return text?.includes(" ") ? "wording" : undefined;
}

export const strykerPlugins = [
  { kind: "TestRunner", name: "resident", injectableClass: ResidentRunner },
  { kind: "Ignore", name: "wording", value: { shouldIgnore: ignoreWording } },
];
