/** Shared by cluster.test.ts and cluster.slow.test.ts. */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import { createCluster } from "../../../model/reductions/compose.ts";
import {
  defaultSearchConfig,
  overrideSearchConfig,
  type SearchConfig,
} from "../../../model/cluster/config.ts";
import { builtInScenarios } from "../../../model/cluster/scenarios.ts";
import { etcdVariants } from "../../../model/cluster/variants.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import type { TraceMessage } from "../../../traces/format/model-schema.ts";
import { formatTraceAsLogLines } from "../../../traces/render/text-export.ts";
import {
  readScenario,
  recordTrace,
  toTraceMessage,
  type ModelClusterState,
  type RecordableClusterModel,
  type ClusterStepWithOutputs,
  type TraceHeader,
} from "../../../traces/format/record.ts";
import { replayTraceSteps, type TraceReplayResult } from "../../../traces/format/replay.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import { adaptClusterToStateMachine } from "./cluster-machine.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";

type Setup = Pick<TraceHeader, "variant" | "scenario" | "searchConfig">;

export const createMachine = ({ variant, scenario, searchConfig }: Setup): RecordableClusterModel =>
  adaptClusterToStateMachine(
    createCluster({
      variant: { ...variant, description: "" },
      scenario,
      searchConfig,
    }),
  );

export const replay = (trace: Trace): TraceReplayResult =>
  replayTraceSteps(
    trace,
    createMachine({
      variant: { name: trace.variant, rules: trace.rules },
      scenario: readScenario(trace),
      searchConfig: overrideSearchConfig(trace),
    }),
  );

/**
 * Records an execution in which each element of `choices` selects one of the enabled steps. If
 * `deliverFirst` is set, message deliveries take priority over other steps.
 */
export function recordWalk(setup: Setup, choices: readonly number[], deliverFirst: boolean): Trace {
  const machine = createMachine(setup);
  const path: ClusterStepWithOutputs[] = [];
  for (const choice of choices) {
    const enabled = machine.successors(path.at(-1)?.after ?? machine.initial);
    const deliveries = enabled.filter(({ action }) => deliverFirst && action.kind === "deliver");
    const eligible = deliveries.length > 0 ? deliveries : enabled;
    const step = eligible[choice % eligible.length];
    if (step !== undefined) path.push(step);
  }
  const claim = { kind: "walk", property: "none" } as const;
  return recordTrace({ ...setup, claim, reason: "An arbitrary execution." }, machine, path);
}

export function createSetup(
  variantName: string,
  scenarioName: string,
  searchConfig: SearchConfig,
): Setup {
  const variant = etcdVariants.find(({ name }) => name === variantName);
  const scenario = builtInScenarios.find(({ name }) => name === scenarioName);
  if (variant === undefined || scenario === undefined)
    throw new Error("unknown variant or scenario");
  return { variant, scenario, searchConfig };
}

const faultyNetwork: SearchConfig = overrideSearchConfig(defaultSearchConfig, {
  delay: 1,
  loss: 2,
  dup: 1,
  order: "any",
  por: false,
});

/** Asserts that the messages whose IDs were sent, but not delivered or lost, are those in the inboxes. */
export function assertIdsFollowInboxes(trace: Trace, states: readonly ModelClusterState[]): void {
  const inFlight = new Map<number | undefined, TraceMessage>();
  const sort = (messages: TraceMessage[]) => messages.map((one) => JSON.stringify(one)).sort();
  for (const { index, action, sent, lost = [] } of trace.steps) {
    if ("message" in action) {
      const { id, ...content } = action.message;
      assert.deepEqual(inFlight.get(id), content);
      if (action.kind === "deliver") inFlight.delete(id);
    }
    for (const { id, ...content } of sent) inFlight.set(id, content);
    for (const id of lost) assert.ok(inFlight.delete(id));
    const queued = states[index + 1]!.localStates.flatMap(({ inbox }) =>
      inbox.map(({ message }) => toTraceMessage(message, trace.members)),
    );
    assert.deepEqual(sort([...inFlight.values()]), sort(queued), `step ${index}`);
  }
}

export function testRandomWalks(runs: number): void {
  test("random walks of the cluster model can be parsed, replayed and exported", (context) => {
    const anyVariant = fc.constantFrom(...etcdVariants.map(({ name }) => name));
    const anyScenario = fc.constantFrom(...builtInScenarios.map(({ name }) => name));
    const choices = fc.array(fc.nat(), { minLength: 30, maxLength: 120 });
    fc.assert(
      fc.property(anyVariant, anyScenario, fc.boolean(), choices, (...inputs) => {
        const [variant, scenario, isSync, picks] = inputs;
        const setup = createSetup(variant, scenario, isSync ? defaultSearchConfig : faultyNetwork);
        const trace = recordWalk(setup, picks, isSync);
        const parsed = parseQuorateDocument("quorate-trace", serializeQuorateDocument(trace));
        assert.ok(parsed.ok, JSON.stringify(parsed));
        assert.deepEqual(parsed.value, JSON.parse(JSON.stringify(trace)));
        const replayed = replay(parsed.value);
        assert.ok(replayed.ok, JSON.stringify(replayed));
        assertIdsFollowInboxes(parsed.value, replayed.states);
        const lines = formatTraceAsLogLines(parsed.value).split("\n").length - 1;
        assert.equal(lines, trace.steps.flatMap(({ log }) => log).length);
      }),
      createSeededFastCheckOptions(context, runs),
    );
  });
}
