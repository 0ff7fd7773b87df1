/**
 * Whatever users have stored must open whole in every later release. Each file in releases/ comes from the
 * release in its name. Never record one again: if a test here fails, the reader needs a migration.
 *
 *     NAME.json.gz         a trace. If it needs a module, that is NAME.mjs.gz
 *     NAME.scenario.json   a scenario file
 *     NAME.timeline.json   a scenario file with zones and a timeline
 *     NAME.variant.json    a variant file
 *     NAME.links.json.gz   links into the page of `quorate play`, with the steps that each showed
 */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

import { compact, pick } from "es-toolkit";
import { expect, test, type TestContext } from "vitest";

import { parseTrace, replay, type ScenarioFile, type VariantFile } from "#checker/api.ts";
import { buildModel, resolveVariant } from "#checker/model-check/options/setup.ts";
import { readTimelineCases } from "#checker/model-check/options/timeline/read-timeline.ts";
import { cutBranch, openBranch } from "#checker/model-check/playground/branch.ts";
import { followLink, linkParameter } from "#checker/model-check/playground/moves.ts";
import { presentBranch } from "#checker/model-check/playground/record.ts";
import { listIncidentStarts, listStarts } from "#checker/model-check/playground/starts.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import type { TraceStep } from "#traces/format/documents.ts";
import { quorateVersion } from "#traces/util/version.ts";

const archive = join(import.meta.dirname, "releases");
const names = readdirSync(archive);

const listFiles = (ending: string) => names.filter((name) => name.endsWith(ending));
const traceNames = names.filter((name) => /-[a-z-]+\.json\.gz$/.test(name));

function readStored(name: string): string {
  const bytes = readFileSync(join(archive, name));
  return String(name.endsWith(".gz") ? gunzipSync(bytes) : bytes);
}

/** Returns the path of the module with which a trace was recorded, or undefined if it has none. */
function unpackModule(traceName: string, context: TestContext): string | undefined {
  const name = traceName.replace(".json", ".mjs");
  if (!names.includes(name)) return undefined;
  const path = join(createTempDirectory(context), "stored.mjs");
  writeFileSync(path, readStored(name));
  return path;
}

test("a test opens every file of the archive", () => {
  const others = [".mjs.gz", ".scenario.json", ".timeline.json", ".variant.json", ".links.json.gz"];
  expect([...traceNames, ...others.flatMap(listFiles)].sort()).toEqual(names.toSorted());
});

test.for(["0.9.0", quorateVersion])("the archive has a trace that %s wrote", (version) => {
  const name = traceNames.find((each) => each.startsWith(`${version}-`));
  expect(name).toBeDefined();
  expect(JSON.parse(readStored(name!))).toMatchObject({ quorateVersion: version });
});

slowTest.for(traceNames)("the trace %s replays", (name, context) => {
  const result = replay(parseTrace(readStored(name)), null, unpackModule(name, context));
  expect(result).toMatchObject({ ok: true });
  expect(result).not.toHaveProperty("unverified");
});

// The traces before 1.0.0 have older versions of the format, which the reader rewrites.
slowTest.for(traceNames.filter((name) => !/^0\.|-rc\./.test(name)))(
  "the trace %s loses no field when it is read",
  (name) => {
    const text = readStored(name);
    // "etcd-3.5" has since come to stand for a patch with other rules.
    const pinned = text.replaceAll(/(?<="(variant|name)": ?"etcd-3\.5)(?=[+"])/g, ".33");
    const { checksum, ...content } = JSON.parse(pinned) as Record<string, unknown>;
    expect(parseTrace(text)).toMatchObject(content);
  },
);

test.for(listFiles(".scenario.json"))(
  "the scenario %s gives the model that it describes",
  (name) => {
    const file = JSON.parse(readStored(name)) as ScenarioFile;
    const { scenario } = buildModel("etcd-3.6", { scenario: join(archive, name) });
    expect(scenario).toMatchObject({
      ...pick(file, ["tickMs", "electionTick", "budgets"]),
      cluster: file.cluster!.map((member) =>
        pick(member, ["condition", "role", "term", "commit", "log"]),
      ),
    });
    expect(scenario.steps ?? []).toHaveLength(file.changes?.length ?? 0);
  },
);

test("the stored timeline has its zones, round trips and faults", () => {
  expect(listFiles(".timeline.json")).toHaveLength(1);
  const cases = readTimelineCases({ scenario: join(archive, listFiles(".timeline.json")[0]!) });
  expect(cases).toHaveLength(4);
  expect(cases[3]!.timeline).toMatchObject({
    zones: [[1, 2], [3, 4], [5]],
    firstLeaders: [1, 2],
    writesPerSecond: 50,
    faults: [
      { kind: "pause", target: "leader", atMs: 0, forMs: 800 },
      { kind: "stallDisk", target: "follower", atMs: 5000, forMs: 1500 },
      { kind: "transfer", target: [3, 4], atMs: 10_000 },
      { kind: "crash", target: [1], atMs: 15_000, forMs: 60_000 },
      { kind: "partition", links: { to: "leader-zone", oneWay: true }, forMs: 10_000 },
      { kind: "slow", links: { from: [5] }, atMs: 120_000, roundTripMs: 600 },
    ],
  });
  expect(cases[3]!.timeline.roundTripsMs[0]).toEqual([0, 1, 50, 50, 90]);
});

test.for(listFiles(".variant.json"))("the variant %s has its name and rules", (name) => {
  const file = JSON.parse(readStored(name)) as VariantFile;
  expect(resolveVariant(join(archive, name))).toMatchObject({
    name: file.name,
    rules: { ...resolveVariant(file.extends).rules, ...file.rules },
  });
});

interface StoredLink {
  /** The argument of `quorate play`, or null if it had none. */
  readonly variant: string | null;
  readonly query: string;
  /** Each is like "S2 deliver MsgVote". */
  readonly steps: readonly string[];
}

const describeStep = ({ member, action }: TraceStep): string =>
  compact([member, action.kind, "message" in action && action.message.type]).join(" ");

const links = listFiles(".links.json.gz").flatMap(
  (name) => JSON.parse(readStored(name)) as StoredLink[],
);

slowTest.for(links)(
  "the playground's link $query shows the same steps",
  ({ variant, query, steps }) => {
    const parameters = new URLSearchParams(query);
    const starts =
      variant === null ? listIncidentStarts({}) : listStarts(resolveVariant(variant), {});
    const { trace, opensAfter = Infinity } = starts[Number(parameters.get("start"))]!;
    const root = { branch: cutBranch(openBranch(trace), opensAfter), moves: [] };

    const { branch } = followLink(root, parameters.get(linkParameter)!);
    expect(presentBranch(branch).trace.steps.map(describeStep)).toEqual(steps);
  },
);
