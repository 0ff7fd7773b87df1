/**
 * Converts a module's `step` into the transitions of an exhaustive search: all possible results of
 * one input at one node, for every random timeout.
 *
 * The search calls a step once and reuses the result wherever the same node gets the same input. It
 * also treats states as equal if they differ only in the numbering of terms and indexes. A step
 * that keeps a hidden counter, or tests `node.term > 100`, would break those assumptions and could
 * get a wrong PASS. So each new transition is _audited_: we repeat the call, and try it with other
 * terms and indexes (see normalization-audit.ts).
 */

import { hash } from "node:crypto";

import { runWithoutClocksOrRandomness } from "#checker/core/properties/user-code/purity.ts";
import type { ModuleCoverage } from "#checker/core/variant-steps/loaded-module.ts";
import {
  VariantModuleContractError,
  describeFirstDifference,
  isSameStepResult,
} from "#checker/core/variant-steps/step-call.ts";
import {
  callStepForAllTimeouts,
  groupStepResultsIgnoringTimeout,
  listOutcomes,
} from "#checker/core/variant-steps/timeouts.ts";
import {
  addCoverage,
  recordCoverage,
  runWithoutCoverage,
} from "#checker/model-check/modules/coverage/coverage.ts";
import type { FirstTimeoutGuard } from "#checker/model-check/modules/lint/own-timeouts.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type {
  VariantModuleTransitions,
  TimeoutDrawOutcome,
  BranchOptions,
} from "#model/cluster/variants/variant-modules.ts";
import { createNumbering, memoizeByObject } from "#model/memoize.ts";
import type {
  ConcreteTimeoutStepFunction,
  InputWithoutTimeoutDraws,
  StepFunctionCall,
} from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { auditTermNormalization, type AuditedModule } from "./normalization-audit.ts";
import { isRaftEventFormattable } from "./result-schema.ts";

/**
 * The size at which the cache of transitions is emptied. The cache outlives a search, because the
 * searches of one command share most transitions.
 */
const maxCachedTransitions = 50_000;

/**
 * The number of modules that may have a cache on one thread. A module is never unloaded, so a script that
 * checks one after another would otherwise keep tens of megabytes for each.
 */
export const maxCachedModules = 8;

/** For each module that has cached something, the function that empties its cache. The oldest comes first. */
const cacheEmptiers = new Set<() => void>();

/** Notes that a module uses its cache, and empties the oldest cache if there are too many. */
function admitCache(emptyCache: () => void): void {
  cacheEmptiers.add(emptyCache);
  if (cacheEmptiers.size <= maxCachedModules) return;
  const [emptyOldest] = cacheEmptiers;
  cacheEmptiers.delete(emptyOldest!);
  emptyOldest!();
}

interface AuditedSteps extends AuditedModule {
  /** A faster form of `step`, whose results may be malformed. */
  readonly unvalidated?: ConcreteTimeoutStepFunction;
  /**
   * Tests whether a step runs only built-in code, and so needs no audit. A rolling upgrade can mix
   * a release with a module.
   */
  readonly isBuiltIn?: (node: NodeState, input: InputWithoutTimeoutDraws) => boolean;
}

/**
 * Creates the memoized transition function of a module. Each transition is checked for
 * determinism. If the search uses term normalization, each transition is also checked against the
 * assumptions of that reduction.
 *
 * @param timeoutGuard - It is shown every call of the step.
 */
export function createCheckedVariantTransitions(
  module: AuditedSteps,
  timeoutGuard?: FirstTimeoutGuard,
): VariantModuleTransitions["branches"] {
  const cache = new Map<string, ModuleCoverage & { outcomes: readonly TimeoutDrawOutcome[] }>();
  const numberContext = createNumbering();
  const numberRules = memoizeByObject((rules: object) => numberContext(JSON.stringify(rules)));
  let audit = createStepAudit(module);

  function emptyCache(): void {
    cache.clear();
    audit = createStepAudit(module);
  }

  return (node, rawInput, rules, options) => {
    const input = rawInput.kind === "tick" ? { ...rawInput, fires: false } : rawInput;
    const context = `${numberRules(rules)} ${JSON.stringify(options)}`;
    const transition = `${nodeStateKey(node)} ${JSON.stringify(input)}`;
    const key = `${context} ${transition}`;
    const cached = cache.get(key);
    if (cached !== undefined) {
      addCoverage(cached.statements, cached.differs, cached.changesLog);
      return cached.outcomes;
    }
    if (cache.size >= maxCachedTransitions) emptyCache();
    admitCache(emptyCache);

    return runWithoutClocksOrRandomness(() => {
      const [calls, coverage] = recordCoverage(() =>
        callStepForAllTimeouts(module.step, node, input, rules),
      );
      addCoverage(coverage.statements, coverage.differs, coverage.changesLog);
      for (const call of calls) {
        assertEnoughDraws(module.file, call);
        timeoutGuard?.checkStep(call);
      }
      const groups = groupStepResultsIgnoringTimeout(calls);
      runWithoutCoverage(() => {
        if (module.isBuiltIn?.(node, input)) return;
        // Derive the seed from the transition, so that the audit does not depend on the search order.
        const seed = hash("sha256", transition, "buffer").readUInt32BE();
        for (const group of groups) audit(group[seed % group.length]!, options, seed >>> 8);
      });
      const outcomes = listOutcomes(calls, options.timeouts, groups);
      cache.set(key, { ...coverage, outcomes });
      return outcomes;
    });
  };
}

/** Returns a function that checks a call's events, its determinism and its use of terms and indexes. */
function createStepAudit(
  module: AuditedSteps,
): (call: StepFunctionCall, options: BranchOptions, seed: number) => void {
  const { file, step, unvalidated = step, constants } = module;
  const fastModule = { file, step: unvalidated, constants };
  const earlierCalls: StepFunctionCall[] = [];

  return (call, options, seed) => {
    for (const event of call.result.events) {
      if (isRaftEventFormattable(event, call.rules)) continue;
      const problem = `step() returned a malformed result: the ${event.kind} event is missing a required field`;
      throw new VariantModuleContractError(file, problem, call);
    }

    // A module may keep mutable state that changes too slowly for an immediate second call to
    // detect, so also repeat a much older call.
    earlierCalls.push(call);
    const olderCall = earlierCalls[earlierCalls.length >> 1]!;
    try {
      // Each repetition must equal a result that has been validated, so it needs no validation of its own.
      auditByRepeating(fastModule, call, olderCall, options, seed);
    } catch (error) {
      // If a repetition was malformed, then that is the more accurate error.
      auditByRepeating(module, call, olderCall, options, seed);
      throw error;
    }
  };
}

function auditByRepeating(
  module: AuditedModule,
  call: StepFunctionCall,
  olderCall: StepFunctionCall,
  { normalizedFromTerm, copiesTerms = false }: BranchOptions,
  seed: number,
): void {
  assertRepeatable(module, call);
  assertRepeatable(module, olderCall);
  if (normalizedFromTerm === null) return;
  try {
    auditTermNormalization(module, call, { initialTerm: normalizedFromTerm, copiesTerms, seed });
  } catch (error) {
    // A nondeterministic module also fails the audit. Check for nondeterminism before rethrowing,
    // because that gives a more accurate error.
    for (let i = 0; i < 100; i++) assertRepeatable(module, call);
    throw error;
  }
}

function assertRepeatable({ file, step }: AuditedModule, call: StepFunctionCall): void {
  const repeated = step(call.node, call.input, call.rules);
  if (isSameStepResult(repeated, call.result)) return;
  const difference = describeFirstDifference(repeated, call.result);
  const problem = `step() is nondeterministic: on a second call with the same arguments, ${difference}`;
  throw new VariantModuleContractError(file, problem, call);
}

function assertEnoughDraws(file: string, call: StepFunctionCall): void {
  const [drawn, available] = [call.result.drawn, call.input.draws.length];
  if (drawn <= available) return;
  const problem = `the step draws ${drawn} random numbers; expected at most ${available}`;
  throw new VariantModuleContractError(file, problem, call);
}
