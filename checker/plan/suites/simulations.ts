/** The tasks that simulate a cluster with random latencies and timeouts. They estimate times, and find no violation. */

import { attempt } from "es-toolkit";

import type { Property } from "#checker/core/properties/properties.ts";
import { nameScope } from "#checker/plan/scope-name.ts";
import { rejectModelWithoutProbabilities } from "#checker/check/options/ineffective-options.ts";
import type { CheckRequest } from "#checker/plan/options/request.ts";
import { buildModel, resolveScenario } from "#checker/check/options/setup.ts";
import { findDeclaredTiming } from "#model/cluster/timing.ts";
import { listTimedElectionTicks } from "./samples.ts";
import { always, builtIn, type Executions, type TaskSpec } from "./task-spec.ts";

/** The mean one-way latency of `RecoveryTime`, as between data centers of one region. */
export const defaultLatencyMs = 10;

/** Estimates how long the user's scenario takes to get a stable leader. */
export function simulateRecovery(request: CheckRequest): TaskSpec {
  return {
    id: "latency",
    executions: (properties) => withLatency(request, properties),
    properties: builtIn("RecoveryTime"),
    methods: ["recoverySimulation"],
    isOptional: always,
    decides: ["recoveryTime"],
    findSkipReason({ name }) {
      const setup = request.getSetup();
      const [error] = attempt(() => rejectModelWithoutProbabilities(setup, request.options, name));
      return error === null ? null : "noProbabilities";
    },
  };
}

/** A cluster that can livelock still has a typical recovery time, but that of an unsafe one is of no use. */
export const simulateRecoveryIfSafe = (request: CheckRequest): TaskSpec => ({
  ...simulateRecovery(request),
  stoppedBy: "safetyViolation",
});

function withLatency(request: CheckRequest, properties: readonly Property[]): Executions {
  const { options, named, seed } = request;
  const setup = request.getSetup();
  for (const { name } of properties) rejectModelWithoutProbabilities(setup, options, name);

  const { latency: latencyMs = defaultLatencyMs, scenario = "rejoin" } = options;
  return {
    // A suite shows only the mean and the 99th percentile, for which a smaller sample is enough.
    scope: { kind: "latency", latencyMs, seed, effort: named.length > 0 ? 1 : 0.25 },
    scopeName: nameScope(setup, resolveScenario(scenario), `latency ${latencyMs} ms`),
    setup,
  };
}

/** Simulates a change and its base with the same random numbers. `--property` leaves this out. */
export function compareWithBase(request: CheckRequest): TaskSpec {
  return {
    id: "against-base",
    executions: () => withLongLatency(request),
    properties: request.named.length === 0 ? builtIn("RecoveryTime") : [],
    methods: ["baseComparison"],
    isOptional: always,
  };
}

/**
 * Most differences between timers show only while messages are in flight, so by default a message takes
 * a tenth of etcd's timeout. The defaults respect a module's `timing`.
 */
function withLongLatency({ variant, cluster, options, seed }: CheckRequest): Executions {
  const electionTick = Math.max(10, ...listTimedElectionTicks(variant));
  const setup = buildModel(variant, { electionTick, heartbeatInterval: 100, ...cluster });

  const { delay = Infinity } = findDeclaredTiming(variant.rules) ?? {};
  // Any latency can span one tick, so a bound of 0 can only be approached.
  const latencyTicks = Math.min(setup.scenario.electionTick / 10, Math.max(0.01, delay / 2));
  const { latency: latencyMs = Math.ceil(latencyTicks * setup.scenario.tickMs) } = options;
  return {
    scope: { kind: "latency", latencyMs, seed, effort: 1 },
    scopeName: "against its base",
    setup,
  };
}
