/**
 * Records which parts of a variant module a search has executed, so that a check does not pass code
 * that never ran (see verdict/coverage.ts).
 *
 * A search runs inside `recordCoverage`, which creates a _record_. The module's instrumented code
 * (instrument.ts) then sets one bit in that record for each statement that runs. The record also
 * says whether any step has differed from the base variant.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import type { ModuleCoverage } from "#checker/core/variant-steps/loaded-module.ts";

/** Several checks can interleave on one thread, so each asynchronous task has its own record. */
const records = new AsyncLocalStorage<ModuleCoverage | undefined>();

/** Returns the record to which a module's steps are added now, or undefined if they do not count. */
export const getCurrentCoverage = (): ModuleCoverage | undefined => records.getStore();

/**
 * Calls `run` with a new record, which is not added to the current one. If `run` returns a promise,
 * the record is complete once that has settled.
 */
export function recordCoverage<T>(run: () => T): [T, ModuleCoverage] {
  const coverage = { statements: 0n, differs: false, changesLog: false };
  return [records.run(coverage, run), coverage];
}

/**
 * Calls `run` without counting its steps as coverage. An audit, for example, calls a module with
 * made-up arguments, and the code that it reaches has not been checked against any property.
 */
export const runWithoutCoverage = <T>(run: () => T): T => records.run(undefined, run);

/**
 * Returns the function that instrumented code calls when a statement runs. Its argument is a
 * position in `reports`, which holds the bits to set.
 *
 * Every operation on a bigint allocates, so the function skips a report that it has already added
 * to the current record.
 */
export function createReporter(reports: readonly bigint[]): (position: number) => void {
  const lastRecords = reports.map((): ModuleCoverage | undefined => undefined);
  return (position) => {
    const record = getCurrentCoverage();
    if (record === undefined || record === lastRecords[position]) return;
    lastRecords[position] = record;
    record.statements |= reports[position]!;
  };
}

/** Adds statements and differences from the base variant to the current record, if there is one. */
export function addCoverage(statements: bigint, differs = false, changesLog = false): void {
  const current = records.getStore();
  if (current === undefined) return;
  current.statements |= statements;
  current.differs ||= differs;
  current.changesLog ||= changesLog;
}

/** Records that the module has done something other than its base. */
export const recordDifference = (): void => addCoverage(0n, true);

/** Records that the module has written other log lines than its base. */
export const recordLogDifference = (): void => addCoverage(0n, false, true);
