/**
 * The tasks that search every interleaving of one scenario. A function that returns a list returns an
 * empty one if the variant and the options give it nothing to do.
 */

import { submitsWrite, type Property } from "#checker/core/properties/properties.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { scenarioMethods } from "#checker/plan/methods.ts";
import type { CheckRequest } from "#checker/plan/options/request.ts";
import { isDecidableWithPowerLosses } from "#checker/plan/power-losses.ts";
import type { SkipReason } from "#checker/reports/check-schema.ts";
import { hasPowerLosses } from "#model/cluster/scenarios.ts";
import * as executions from "./scenario-executions.ts";
import { asAttempt, builtIn, largeSearch, type TaskSpec } from "./task-spec.ts";

export const progressProperties = builtIn(
  "EventuallyStableLeader",
  "ElectionRounds",
  "EventuallyCommitted",
);

/** The kinds of property that are decided on the graph of a scenario's states. */
export const progressKinds = ["counter", "progress", "eventually"] as const;

/** Returns a search that must decide its properties. */
export const defineSearch = (
  id: string,
  properties: readonly Property[],
  build: TaskSpec["executions"],
): TaskSpec => ({ id, properties, executions: build, methods: scenarioMethods });

/**
 * Tests whether {@link searchScenario} would get any property. If not, a suite must not even look at that
 * scenario, because some options, such as `--expiries`, are valid only in the scenario for reads.
 */
export function concernsSafetyOrProgress({ named }: CheckRequest): boolean {
  const isCovered = (property: Property): boolean =>
    builtIn("safety").includes(property) || progressKinds.some((kind) => kind === property.kind);
  return named.length === 0 || named.some(isCovered);
}

// The user's scenario

/** Searches the scenario with all of the user's options: the one that `--scenario` names, or else `rejoin`. */
export function searchScenario(request: CheckRequest): TaskSpec {
  const search = defineSearch(
    "scenario",
    [...builtIn("safety"), ...progressProperties],
    (selected) => executions.withAllOptions(request, selected),
  );
  return {
    ...search,
    role: "asked",
    decides: ["safety", ...progressKinds],
    isOptional: (property) => seldomFinishes(request, property),
    findSkipReason(property) {
      const losesPower = hasPowerLosses(request.getSetup().scenario);
      if (losesPower && !isDecidableWithPowerLosses(property)) return "powerLosses";
      return findNetworkObstacle(request, property);
    },
  };
}

/** If messages take time, the search for the most rounds seldom ends. */
const seldomFinishes = (request: CheckRequest, { name }: Property): boolean =>
  name === "ElectionRounds" && executions.hasDelays(request);

/** Says why a property is not searched on the user's network, or returns null if it is. */
export function findNetworkObstacle(request: CheckRequest, property: Property): SkipReason | null {
  const { delay, skew } = request.getSetup().searchConfig.network;
  if (property.kind === "progress" && (delay === "async" || skew === "async")) return "untimed";
  return submitsWrite(property) && delay !== "sync" ? "tooLarge" : null;
}

/**
 * With power losses or delays, {@link searchScenario} leaves out some progress, or may give up on it.
 * That is searched without the fault in question, so that adding a fault never turns FAIL into PASS.
 */
export function searchMilderScenarios(request: CheckRequest): TaskSpec[] {
  // A property that the user names is never left out.
  if (request.named.length > 0) return [];

  const searches: TaskSpec[] = [];
  if (hasPowerLosses(request.getSetup().scenario)) {
    searches.push({
      ...defineSearch("without-power-losses", progressProperties, (selected) =>
        executions.withoutPowerLosses(request, selected),
      ),
      isOptional: (property) => seldomFinishes(request, property),
      findSkipReason: (property) => findNetworkObstacle(request, property),
    });
  }
  if (executions.hasDelays(request)) {
    searches.push(
      defineSearch("without-delays", progressProperties, (selected) =>
        executions.withoutDelays(request, selected),
      ),
    );
  }
  return searches;
}

/** Searches for stale reads, if the scenario has reads or `--property` asks for them. */
export function searchReads(request: CheckRequest): TaskSpec[] {
  const namesProperties = request.named.length > 0;
  if (!namesProperties && !request.getSetup().scenario.budgets.reads) return [];

  // `rejoin` has no reads, unless an option adds them.
  const defaultScenario = namesProperties ? "reads" : "rejoin";
  const search = defineSearch("scenario-reads", builtIn("LinearizableReads"), (selected) =>
    executions.withinTiming(request, selected, defaultScenario),
  );
  return [{ ...search, role: "asked", decides: ["reads"] }];
}

/** Decides the user's own invariants: those that `--property` names, or else the given ones. */
export function searchInvariants(request: CheckRequest, byDefault: readonly Property[]): TaskSpec {
  const search = defineSearch("scenario-invariants", byDefault, (selected) =>
    executions.withinTiming(request, selected),
  );
  return { ...search, role: "asked", decides: ["user"] };
}

// Searches that the check adds

/** Searches the scenario for a module's invariants, as far as a small search gets. */
export function tryModuleInvariants(request: CheckRequest): TaskSpec[] {
  if (request.named.length > 0) return [];

  const invariants = listModuleInvariants(request.variant);
  const withFaults = defineSearch("scenario-invariants", invariants, (selected) =>
    executions.withAllOptions(request, selected),
  );
  if (executions.classifyScenario(request) === "usual") return [asAttempt(withFaults)];

  // With more faults, that search may give up before it gets to a violation that needs none.
  const withoutFaults = defineSearch("invariants-without-faults", invariants, (selected) =>
    executions.withoutFaults(request, selected),
  );
  return [asAttempt(withFaults), asAttempt(withoutFaults)];
}

/** Follows a client's write in `rejoin` with a short lag. With any other cluster, the scenario does that. */
export function searchWrite(request: CheckRequest): TaskSpec[] {
  if (!executions.hasUsualCluster(request)) return [];

  const search = defineSearch("write", builtIn("EventuallyCommitted"), (selected) =>
    executions.withShortLag(request, selected),
  );
  return [
    { ...search, methods: ["longFirstProgressSearch", ...scenarioMethods], maxStates: largeSearch },
  ];
}

/** A sample seldom finds the stale reads that the model has on purpose, such as those of etcd#20418. */
export function searchKnownStaleReads(request: CheckRequest): TaskSpec[] {
  const { earlyRead, repeatedRead, readOnly } = request.variant.rules;
  const isKnown =
    earlyRead === "answered" || repeatedRead === "sameId" || readOnly === "leaseBased";
  if (!isKnown || request.named.length > 0) return [];

  const search = defineSearch("stale-reads", builtIn("LinearizableReads"), (selected) =>
    executions.inBuiltInScenario(request, selected, "reads"),
  );
  // The stale read of etcd#20418 lies beyond 70,000 states.
  return [{ ...asAttempt(search, largeSearch), needs: ["reads", "expiries"] }];
}

export function searchPowerLoss(request: CheckRequest): TaskSpec {
  const search = defineSearch("power-loss", builtIn("safety"), (selected) =>
    executions.inBuiltInScenario(request, selected, "power-loss"),
  );
  return asAttempt(search, largeSearch);
}
