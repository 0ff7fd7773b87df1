/**
 * The _design_ of a module is what it says besides its steps: the invariants that it promises, and the
 * initial states that are possible with it.
 *
 * The checker generates initial states, and some cannot occur in a design. For example, if member 3 is a
 * witness, a cluster that begins with that member as its leader would give a false counterexample. The
 * module excludes such states with `allowsStart`.
 */

import { attempt, omit } from "es-toolkit";

import { GuardedCalls } from "#checker/core/properties/user-code/guarded-calls.ts";
import { UnknownFieldError } from "#checker/core/properties/user-code/strict-view.ts";
import {
  adaptUserInvariant,
  type AdaptedUserProperty,
} from "#checker/core/properties/user-code/user-property.ts";
import {
  findLoadedModule,
  type Design,
  listModuleInvariants,
} from "#checker/core/variant-steps/loaded-module.ts";
import { UnsupportedModuleError } from "#checker/core/variant-steps/step-call.ts";
import { runWithoutCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import type { ModuleCode } from "#checker/model-check/modules/step/contract.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { Trace } from "#traces/format/documents.ts";
import { freeze } from "#traces/util/freeze.ts";
import { electsWithoutMajority, presumesMajorities } from "./quorum.ts";

/** Wraps a module's invariants and `allowsStart` in the guards for a user's code. */
export function createDesign({ file, module, evaluated }: ModuleCode): Design {
  // Invariants and `allowsStart` are not part of the protocol, so the code that they run must not
  // count as covered.
  const source = { ...evaluated, runCall: runWithoutCoverage };
  const { invariants = [], quorum } = module;
  // The built-in initial states assume majorities, and some are impossible with smaller quorums
  // (see `presumesMajorities`).
  const hasSmallQuorum = quorum && runWithoutCoverage(() => electsWithoutMajority(quorum));
  const calls = new GuardedCalls("variant", file, source);

  function allowsStart(setup: ModelSetup): boolean {
    const rules = resolveSetupRules(setup);
    // Build the state with the built-in rules. Otherwise, the module would have to restart members
    // of a cluster that it may be about to exclude.
    const initial = createInitialState(omit(rules, ["module"]), setup.scenario, setup.searchConfig);
    if (hasSmallQuorum && runWithoutCoverage(() => presumesMajorities(initial.localStates, quorum)))
      return false;

    if (module.allowsStart === undefined) return true;
    const nodes = freeze(initial.localStates.map(({ node }) => hideOwn(node)));
    return calls.runTest("allowsStart", () => module.allowsStart!(nodes, freeze(rules)));
  }

  return {
    invariants: invariants.map((each) => adaptUserInvariant(each, file, source)),
    allowsStart: hasSmallQuorum || module.allowsStart ? allowsStart : undefined,
    hasInit: module.init !== undefined,
  };
}

/**
 * Returns a copy of a node that throws if its `own` field is read.
 *
 * `allowsStart` runs before `init`, because `init` may rely on what it ensures, such as a third
 * member. So `own` still has its declared value, and a test such as "is the leader a witness?"
 * would silently get the wrong result.
 */
function hideOwn(node: NodeState) {
  return Object.defineProperty({ ...node, own: {} }, "own", {
    enumerable: false,
    get() {
      throw new UnknownFieldError(
        "own before init has set it; expected only Raft's fields, such as id",
      );
    },
  });
}

/**
 * Tests whether a variant allows the initial state of a model. Later states are not tested, so an
 * execution that leads to an excluded state is still checked.
 *
 * @throws UsageError if the module's `allowsStart` throws, is impure or does not return a boolean.
 */
export const isStartAllowed = (setup: ModelSetup): boolean =>
  findLoadedModule(setup.variant.rules.module)?.design.allowsStart?.(setup) ?? true;

/** Tests whether the initial state of a model can be built for its module (see module-start.ts). */
export function canBuildInitialState(setup: ModelSetup): boolean {
  const { scenario, searchConfig } = setup;
  const [error] = attempt(() =>
    createInitialState(resolveSetupRules(setup), scenario, searchConfig),
  );
  return !(error instanceof UnsupportedModuleError);
}

/** Ends a random search if the module excludes all of its initial states. */
export class NoStartError extends Error {}

/** Returns the invariant that a trace is about, if the trace's module is loaded and defines it. */
export const findClaimedInvariant = (trace: Trace): AdaptedUserProperty | null =>
  listModuleInvariants(trace).find(({ name }) => name === trace.claim.property) ?? null;
