/**
 * Two laws on generated scenarios. Writing a field's default into a scenario changes no verdict. And no
 * trace has more faults than the printed bounds allow, which the tests' `check` asserts of each one.
 */

import { isEqual, mapValues } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test, type TestContext } from "vitest";

import type { Bounds } from "#checker/model-check/check/bounds.ts";
import { buildModel, resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { defaultMemberIdentities } from "#model/cluster/scenarios/scenarios.ts";
import { worstOf } from "#test/checker/model-check/check/support.ts";
import { check } from "#test/support/api.ts";
import { listExcesses, listTraceBounds } from "#test/support/fault-counts.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { anySmallModel, type SmallModel } from "./laws.support.ts";

/** The default of each field of a scenario file, or undefined if none can be written. */
type Defaults<Fields, Context extends unknown[]> = {
  readonly [Field in keyof Fields]-?: (...context: Context) => Fields[Field] | undefined;
};

const none = () => undefined;
const listNames = ({ cluster }: ScenarioFile) => cluster!.map(({ name }) => name);

const fileDefaults: Omit<
  Defaults<ScenarioFile, [ScenarioFile]>,
  "$schema" | "checksum" | "quorateVersion"
> = {
  ...{ format: none, version: none, name: none, description: none, cluster: none, term: none },
  ...{ properties: none, pauseTicks: none, unlimitedFaults: none, appliesLate: none },
  ...{ zones: none, roundTrips: none, leader: none, timeline: none },
  ...{ duration: none, writesPerSecond: none },
  extends: () => "rejoin",
  members: (file) => listNames(file).length,
  electionTick: () => 5,
  tickMs: () => 300,
  oneEntryPerAppend: () => false,
  maxInflight: () => 256,
  memberOverrides: () => ({}),
  budgets: () => ({
    ...{ crashes: 0, restarts: 0, partitions: 0, heals: 0, proposals: 0, transfers: 0 },
    ...{ compactions: 0, reconfigurations: 0, reads: 0, powerLosses: 0 },
  }),
  targets: listNames,
  broken: () => [],
  flappingLinks: () => [],
  voters: listNames,
  learners: (file) => listNames(file).filter((name) => file.voters?.includes(name) === false),
  changes: () => [],
  removedMembers: () => "stop",
};

const memberDefaults: Defaults<ScenarioFileMember, [ScenarioFileMember, ScenarioFile]> = {
  ...{ name: none, term: none, log: none },
  id: ({ name }, file) => defaultMemberIdentities(7)[listNames(file).indexOf(name)]!.id,
  condition: () => "up",
  role: () => "follower",
  vote: ({ role, name }) => (role === "leader" ? name : null),
  lead({ term, condition = "up" }, { cluster }) {
    const leader = cluster!.find((other) => other.role === "leader" && other.term === term);
    return condition === "down" || condition === "restarted" ? null : (leader?.name ?? null);
  },
  commit: () => 0,
  applied: ({ commit }) => commit ?? 0,
  compacted: () => 0,
  progress: ({ role }) => (role === "leader" ? {} : undefined),
};

/** Returns the file with one more field, for each field of the file or of its members. */
function writeDefaults(file: ScenarioFile): Record<string, ScenarioFile> {
  const ofFile = mapValues(fileDefaults, (get, field) => ({ [field]: get(file), ...file }));
  const ofMembers = mapValues(memberDefaults, (get, field) => ({
    ...file,
    cluster: file.cluster!.map((member) => ({ [field]: get(member, file), ...member })),
  }));
  const written = [...Object.entries(ofFile), ...Object.entries(ofMembers)]
    .map(([field, other]) => [field, JSON.parse(JSON.stringify(other)) as ScenarioFile] as const)
    .filter(([, other]) => !isEqual(other, file));
  return Object.fromEntries(written);
}

function isValid({ variant, ...options }: SmallModel): boolean {
  try {
    resolveModelOptions(variant, options);
    return true;
  } catch (error) {
    if (error instanceof UsageError) return false;
    throw error;
  }
}

const properties = ["safety", "EventuallyStableLeader", "EventuallyCommitted", "ElectionRounds"];

async function listVerdicts(model: SmallModel, maxStates: number): Promise<string[]> {
  const { results } = await check(model, {
    properties,
    maxStates,
  });
  return results.map((result) => `${result.property} ${result.verdict} ${worstOf(result)}`);
}

async function assertDefaultsChangeNothing(
  context: TestContext,
  { numRuns = 1, maxStates = 200, hasModules = false } = {},
): Promise<void> {
  const anyModel = anySmallModel.filter(
    (model) => (hasModules || model.variant.startsWith("etcd")) && isValid(model),
  );
  let met = 0;
  const changed: string[] = [];
  let remaining = numRuns;
  for (const model of await fc.sample(anyModel, {
    seed: getTestSeed(context),
    numRuns: 20 * numRuns,
  })) {
    if (remaining === 0) break;
    const expected = await listVerdicts(model, maxStates);
    // An undecided model takes the longest, and shows nothing.
    if (expected.some((line) => line.includes(" unknown "))) continue;
    remaining -= 1;

    const { variant, ...options } = model;
    const setup = buildModel(variant, options);
    for (const [field, scenario] of Object.entries(writeDefaults(model.scenario))) {
      met += 1;
      // The same model has the same verdicts.
      const isSame =
        isValid({ ...model, scenario }) &&
        (isEqual(buildModel(variant, { ...options, scenario }), setup) ||
          isEqual(await listVerdicts({ ...model, scenario }, maxStates), expected));
      if (!isSame) changed.push(`${field} in ${JSON.stringify(model)}`);
    }
  }
  expect(changed).toEqual([]);
  expect(met).toBeGreaterThan(15 * numRuns);
}

test("writing a field's default into a scenario changes no verdict", (context) =>
  assertDefaultsChangeNothing(context));

extendedTest("writing a field's default changes no verdict in three scenarios", (context) =>
  assertDefaultsChangeNothing(context, { numRuns: 3, maxStates: 1000, hasModules: true }),
);

test("the count of faults notices each one that the bounds leave out", async () => {
  const config = { variant: "mutant:term-not-kept-over-restart", scenario: "bootstrap" };
  const trace = (await check(config, { properties: ["TermMonotonic"] })).traces["TermMonotonic"]!;
  const printed = listTraceBounds(trace);
  const { member } = trace.steps.at(-1)!;
  const count = (bounds: Bounds) => listExcesses(trace, { ...printed, ...bounds });
  const allow = (noun: string) => ({
    events: printed.events!.filter(({ nouns }) => nouns[0] === noun),
  });
  expect(count({})).toEqual([]);
  expect(count(allow("crash"))).toEqual(["1 × restart"]);
  expect(count(allow("restart"))).toEqual(["1 × crash"]);
  expect(count({ targets: ["other"] })).toEqual([`crash of ${member}`, `restart of ${member}`]);
});
