/**
 * Lists the bounds of a search, which are the conditions under which its results are valid (see
 * bounds.ts). For example, a proof on any network covers any restarts and message loss, but only
 * short logs and no membership changes.
 *
 * The bounds come from the kind of search, from its settings (see setting-bounds.ts), and from the
 * variant's module.
 */

import { compact, omit, pick, uniq } from "es-toolkit";

import { findLoadedModule } from "#checker/core/variant-steps/loaded-module.ts";
import {
  type AgainstBaseScope,
  type AnyScope,
  type Sampling,
  getScopeTraits,
} from "#checker/model-check/methods/scopes.ts";
import { stableTimeouts } from "#checker/model-check/methods/simulation/simulator.ts";
import { matchesName } from "#checker/model-check/options/property-files.ts";
import { describeRoundTrips } from "#checker/model-check/options/timeline/timeline.ts";
import { declaresNotices } from "#model/cluster/requests/own-inputs.ts";
import { hasPowerLosses } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { findImpliedRelease } from "#model/cluster/variants/releases.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { formatList } from "#traces/util/format.ts";
import { formatBounds, type Bounds } from "./bounds.ts";
import { fairTimeouts, listNetworkBounds, listScenarioBounds } from "./setting-bounds.ts";

/** Returns every condition under which a search of this scope is valid. */
export function listBounds(
  scope: AnyScope | AgainstBaseScope,
  setup: ModelSetup,
  properties: readonly string[] = [],
): Bounds {
  const bounds = { ...listScopeBounds(scope, setup), release: findAssumedRelease(setup) };
  const design = findLoadedModule(setup.variant.rules.module)?.design;
  const conditions = compact([
    ...(bounds.conditions ?? []),
    setup.variant.rollout && "all members begin old, and become new only by a restart",
    design?.hasInit && "members begin as init says",
    design?.allowsStart &&
      getScopeTraits(scope).isSampled &&
      "only initial states that allowsStart accepts",
    findModule(setup.variant.rules)?.inputs &&
      supports(setup.variant.rules, "membership") &&
      !modelsMembership(setup.variant) &&
      "any membership change that the module proposes borrows the rules of etcd 3.4",
    properties.some((name) => matchesName("StepDowns", name)) && countedStepDowns,
  ]);
  return { ...bounds, conditions };
}

const countedStepDowns =
  "only deposed leaders count as step-downs, not those that crash, hand over, or resign at a quorum check that ends a full election timeout";

/**
 * Returns the earliest release that has the checked rules. Without it, a result about "etcd-3.6"
 * would seem to cover 3.6.8, which can serve a stale read.
 */
function findAssumedRelease({ variant, scenario }: ModelSetup): string | undefined {
  // A member's own rules, as from `--set repeatedRead=sameId`, may undo the fix.
  if (scenario.memberOverrides !== undefined) return undefined;
  return findImpliedRelease(variant) ?? undefined;
}

function listScopeBounds(scope: AnyScope | AgainstBaseScope, setup: ModelSetup): Bounds {
  const { variant, scenario } = setup;
  // Outside a scenario, the scope itself says which faults occur, and what is assumed about timeouts.
  const timing = omit(listNetworkBounds(setup), ["events", "conditions"]);
  const cluster = {
    members: [scenario.members],
    timeout: pick(scenario, ["electionTick", "tickMs"]),
  };
  const requests = [
    "transfers",
    ...(["reads", "snapshots"] as const).filter((each) => supports(variant.rules, each)),
  ];
  const noMembershipRules = supports(variant.rules, "membership")
    ? "no learners or membership changes, which the model lacks before etcd 3.4"
    : "no learners, membership changes or late application, as the module declares";
  // The length of a timeout cannot matter to rules that only react to its expiry.
  const listTimeouts = ({ electionTicks }: Sampling) =>
    guaranteesOf(variant.rules).readsOnlyExpiries ? undefined : uniq(electionTicks);
  const detectionTime =
    declaresNotices(variant.rules) && "a member learns within a tick that a peer is down";

  switch (scope.kind) {
    case "scenario":
    case "trace":
      return listScenarioBounds(setup);
    case "againstBase": {
      const conditions = compact([
        "one event, or a follower that returns, in a healthy cluster",
        !modelsMembership(variant) && noMembershipRules,
        "clients ask only the leader",
        ...timedRunConditions,
        detectionTime,
      ]);
      return { ...cluster, members: scope.sizes, latencyMs: scope.latencyMs, conditions };
    }
    case "latency": {
      const start = pick(listScenarioBounds(setup), ["overrides", "broken"]);
      const conditions = compact([
        `a leader is stable once it has lasted ${stableTimeouts} timeouts`,
        ...timedRunConditions,
        detectionTime,
      ]);
      return { ...cluster, ...start, latencyMs: scope.latencyMs, events: [], conditions };
    }
    case "timeline": {
      const { faults, roundTripsMs, writesPerSecond } = scope.timeline;
      const start = pick(listScenarioBounds(setup), ["overrides", "broken"]);
      const conditions = compact([
        describeRoundTrips(roundTripsMs),
        ...faults.map(({ description }) => description),
        writesPerSecond > 0 && `${writesPerSecond} writes per second`,
        `a leader is stable once it could commit for ${stableTimeouts} timeouts`,
        "no packet loss",
        ...timedRunConditions,
        detectionTime,
      ]);
      return { ...cluster, ...start, conditions };
    }
    case "catchUp": {
      const conditions = ["one run, until the follower has caught up"];
      return { ...cluster, scenario: scenario.description, delay: "sync", events: [], conditions };
    }
    case "anyState": {
      const conditions = [
        "the faults stop, and leave a majority",
        fairTimeouts,
        "a fixed membership",
      ];
      return { ...cluster, ...timing, conditions };
    }
    case "anyNetwork": {
      const conditions = [
        anyFaults,
        "no membership change, snapshot, transfer, read or power loss",
      ];
      const { members } = cluster;
      return { members, timeouts: listTimeouts(scope), maxEntries: scope.maxEntries, conditions };
    }
    case "starts": {
      const conditions = ["a majority can elect a leader"];
      const members = scope.members === undefined ? [2, 3, 4, 5] : [scope.members];
      if (!modelsMembership(variant)) conditions.push(noMembershipRules);
      return { ...cluster, members, ...timing, conditions };
    }
    case "sample": {
      const conditions = compact([
        supports(variant.rules, "duplicates") ? anyFaults : anyFaultsButDuplicates,
        modelsMembership(variant)
          ? formatList([...requests, "membership changes"])
          : `${formatList(requests)}; ${noMembershipRules}`,
        hasPowerLosses(scenario) && "power losses",
        scope.stopsFaults && "then the faults stop, and leave a majority",
        variant.rules.timeoutNow === "asTimeout" || !modelsMembership(variant)
          ? "no step triggers a known bug of etcd"
          : "no step triggers a known bug of etcd, such as the unsafe transfer of etcd#12134",
      ]);
      const ownTiming = scope.isTimed && omit(timing, ["order"]);
      return { members: scope.sizes, timeouts: listTimeouts(scope), ...ownTiming, conditions };
    }
  }
}

/** The assumptions of a simulation, which has its own network model (see methods/timed-run.ts). */
const timedRunConditions = [formatBounds({ order: "fifo" }), "clocks that run at the same rate"];

const anyFaults = "any restarts, and any loss, duplication and reordering of messages";
const anyFaultsButDuplicates = "any restarts, and any loss and reordering of messages";
