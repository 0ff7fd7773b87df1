/** Tests recording, replaying and exporting traces of the cluster model. */

import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { createReducedCluster } from "../../../model/reductions/compose.ts";
import { defaultSearchConfig, overrideSearchConfig } from "../../../model/cluster/config.ts";
import type { SearchConfig } from "../../../model/cluster/config.ts";
import { builtInScenarios, getScenarioClusterSettings } from "../../../model/cluster/scenarios.ts";
import { etcdVariants } from "../../../model/cluster/variants.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { formatTraceAsLogLines } from "../../../traces/render/text-export.ts";
import type {
  RecordableClusterModel,
  ClusterStepWithOutputs,
} from "../../../traces/format/record.ts";
import { recordTrace } from "../../../traces/format/record.ts";
import { replayTraceSteps } from "../../../traces/format/replay.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import { adaptClusterToStateMachine } from "./cluster-machine.ts";
import { isSlowSuite } from "../../support/suite.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";

type Setup = Pick<Trace, "variant" | "rules" | "scenarioSettings" | keyof SearchConfig>;

const createMachine = ({
  variant,
  rules,
  scenarioSettings,
  ...searchConfig
}: Setup): RecordableClusterModel =>
  adaptClusterToStateMachine(
    createReducedCluster(
      variant,
      { ...rules, ...getScenarioClusterSettings(scenarioSettings) },
      scenarioSettings,
      searchConfig,
    ),
  );

/**
 * Records an execution in which each element of `choices` selects one of the enabled steps. If
 * `deliverFirst` is set, message deliveries take priority over other steps.
 */
function recordWalk(setup: Setup, choices: readonly number[], deliverFirst: boolean): Trace {
  const machine = createMachine(setup);
  const path: ClusterStepWithOutputs[] = [];
  for (const choice of choices) {
    const enabled = machine.successors(path.at(-1)?.after ?? machine.initial);
    const deliveries = enabled.filter(({ action }) => deliverFirst && action.kind === "deliver");
    const eligible = deliveries.length > 0 ? deliveries : enabled;
    const step = eligible[choice % eligible.length];
    if (step !== undefined) path.push(step);
  }
  return recordTrace(
    {
      variant: { name: setup.variant, rules: setup.rules },
      scenario: setup.scenarioSettings,
      searchConfig: setup,
      kind: "walk",
      property: "none",
      reason: "An arbitrary execution.",
    },
    machine,
    path,
  );
}

function createSetup(variantName: string, scenarioName: string, searchConfig: SearchConfig): Setup {
  const variant = etcdVariants.find(({ name }) => name === variantName);
  const scenario = builtInScenarios.find(({ name }) => name === scenarioName);
  if (variant === undefined || scenario === undefined)
    throw new Error("unknown variant or scenario");
  return {
    variant: variantName,
    rules: variant.rules,
    scenarioSettings: scenario,
    ...searchConfig,
  };
}

const faultyNetwork: SearchConfig = overrideSearchConfig(defaultSearchConfig, {
  delay: 1,
  loss: 2,
  dup: 1,
  order: "any",
  por: false,
});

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
      const replayed = replayTraceSteps(parsed.value, createMachine(parsed.value));
      assert.ok(replayed.ok, JSON.stringify(replayed));
      const lines = formatTraceAsLogLines(parsed.value).split("\n").length - 1;
      assert.equal(lines, trace.steps.flatMap(({ log }) => log).length);
    }),
    createSeededFastCheckOptions(context, isSlowSuite ? 40 : 12),
  );
});

/** Choices that always select the first enabled step, so that the execution is deterministic. */
const firstChoices = new Array<number>(60).fill(0);
const withoutPor: SearchConfig = overrideSearchConfig(defaultSearchConfig, { por: false });
const rejoin = recordWalk(createSetup("etcd-3.1.4", "rejoin", withoutPor), firstChoices, true);

test("replay rejects a trace whose rules, scenario or configuration were edited", () => {
  const edits: readonly Partial<Setup>[] = [
    { rules: { ...rejoin.rules, higherTermLead: "leadersOnly" } },
    { rules: { ...rejoin.rules, wording: "3.4" } },
    { scenarioSettings: { ...rejoin.scenarioSettings, term: 150 } },
    { scenarioSettings: { ...rejoin.scenarioSettings, electionTick: 6 } },
    overrideSearchConfig(rejoin, { loss: 1 }),
    overrideSearchConfig(rejoin, { timeouts: "eager" }),
  ];
  for (const edit of edits) {
    const edited = { ...rejoin, ...edit };
    const replayed = replayTraceSteps(edited, createMachine(edited));
    assert.ok(!replayed.ok, JSON.stringify(edit));
  }
});
