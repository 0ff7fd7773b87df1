/** Compares each release with its own library: in random executions, and in those of its known bugs. */

import { join } from "node:path";

import { expect } from "vitest";

import { readTraceFile } from "#checker/cli/commands/trace-input.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { repeatCounterexample } from "#checker/model-check/methods/repetition.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { parseVariantDocument } from "#checker/model-check/options/variant-files.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { bugsDirectory, knownBugs } from "#test/checker/examples/known-bugs.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { buildDriver } from "./build.ts";
import { compareExecution } from "./compare-execution.ts";
import { conformRandom, conformTrace } from "./conform.ts";
import { connectToEtcdDriver } from "./connection.ts";
import { findCounterexample } from "./counterexamples.ts";
import { drawExecutions } from "./executions.ts";
import { fetchLibrary, type LibraryRelease } from "./libraries.ts";
import { connectToLibrary } from "./oracle.ts";

/** For each library, its server's defaults, and a variant with the other value of each option. */
const variants: Record<LibraryRelease, readonly [usual: string, other: string]> = {
  "3.3.8": ["etcd-3.3.8", "etcd-3.3.8+prevote+no-check-quorum"],
  "3.3.27": ["etcd-3.3.27", "etcd-3.3.27+prevote+lease-reads"],
  "3.4.23": ["etcd-3.4.23", "etcd-3.4.23+prevote+lease-reads"],
  "3.5.33": ["etcd-3.5.33+joint", "etcd-3.5.33+no-prevote+lease-reads"],
  "3.5.37": ["etcd-3.5+joint", "etcd-3.5+no-prevote+lease-reads"],
  "3.6.0": ["etcd-3.6+joint", "etcd-3.6+no-prevote+no-check-quorum"],
  "3.7.0": ["etcd-3.7+joint", "etcd-3.7+no-prevote+lease-reads"],
};

for (const [release, [usual, other]] of Object.entries(variants))
  extendedTest(`the library of ${release} matches ${usual} and ${other}`, async (context) => {
    const seed = getTestSeed(context);
    for (const [name, count] of [
      [usual, 100],
      [other, 50],
    ] as const) {
      const driver = connectToLibrary(release as LibraryRelease);
      const { agrees, text } = conformRandom(resolveVariant(name), { count, seed }, driver);
      expect(agrees, text).toBe(true);
      await context.annotate(text);
    }
  });

/** Returns the options of the row of checker/examples/bugs/README.md whose title has these words. */
const optionsOf = (words: string): readonly string[] =>
  knownBugs.find(({ title }) => title.includes(words))!.options;

type Releases = Partial<Record<LibraryRelease, string>>;

const from34: Releases = {
  "3.4.23": "etcd-3.4.23+prevote",
  "3.5.33": "etcd-3.5.33",
  "3.6.0": "etcd-3.6",
  "3.7.0": "etcd-3.7",
};
const withPreVote: Releases = { "3.3.27": "etcd-3.3.27+prevote", ...from34 };
const withoutPreVote: Releases = {
  "3.3.27": "etcd-3.3.27",
  "3.4.23": "etcd-3.4.23",
  "3.5.37": "etcd-3.5+no-prevote",
  "3.6.0": "etcd-3.6+no-prevote",
  "3.7.0": "etcd-3.7+no-prevote",
};
const lostTail = join(bugsDirectory, "lost-tail.scenario.json");
const unapplied = join(import.meta.dirname, "unapplied-changes.json");

/**
 * The known bugs, each with the variant that has it for each library. etcd#14370 is missing, because it
 * needs a power loss. etcd#8243 and etcd#7331 were fixed before 3.3.
 */
const bugs: readonly (readonly [name: string, options: readonly string[], Releases])[] = [
  ["etcd#9464", optionsOf("deposes every new leader"), withoutPreVote],
  ["etcd#8501", optionsOf("PreVote deadlocks"), { "3.3.27": "etcd-3.3.27+prevote" }],
  ["etcd#10355", optionsOf("keeps the lease"), { "3.3.8": "etcd-3.3.8+prevote" }],
  ["etcd#8129", optionsOf("locks out a follower"), withPreVote],
  [
    "etcd#12134",
    ["--property", "ElectionSafety", "--scenario", unapplied],
    { "3.4.23": "etcd-3.4.23" },
  ],
  ["the read of a removed leader", optionsOf("removes itself"), from34],
  ["the only member with a quorum", optionsOf("only member that reaches"), withPreVote],
  ["the panic after a lost write", ["--property", "NoPanic", "--scenario", lostTail], withPreVote],
];

for (const [name, options, releases] of bugs)
  for (const [release, variant] of Object.entries(releases))
    extendedTest(`the library of ${release} has ${name}`, async () => {
      const trace = await findCounterexample(variant, options);
      expect(conformTrace(trace, connectToLibrary(release as LibraryRelease)).text).toMatch(
        /^REPRODUCED /,
      );
    });

// The search takes long, so the later releases repeat its actions. Their servers were fixed, not their libraries.
extendedTest(
  "the libraries of 3.4 to 3.6 have etcd#20418 if a server retries with the same ID",
  async () => {
    const found = await findCounterexample("etcd-3.4.23+prevote", optionsOf("retried ReadIndex"));
    const affected = { "3.4.23": found.variant, "3.5.33": "etcd-3.5.27", "3.6.0": "etcd-3.6.8" };
    for (const [release, name] of Object.entries(affected)) {
      const { trace } = repeatCounterexample(
        found,
        resolveVariant(name),
        findProperty("LinearizableReads")!,
      );
      const { text } = conformTrace(trace!, connectToLibrary(release as LibraryRelease));
      expect(text).toMatch(/^REPRODUCED .* LinearizableReads/);
    }
  },
);

const withRules = (base: string, rules: Partial<VersionRules>) =>
  parseVariantDocument({ format: "quorate-variant", version: 2, extends: base, rules });

extendedTest(
  "the library of 3.4 panics with the joint changes that +joint would give it",
  (context) => {
    // A variant that extends this release would be refused.
    const { rules } = withRules("etcd-3.4.23", { jointChanges: "appendsLeave" });
    const variant = { name: "joint", description: "", rules };
    const executions = drawExecutions(variant, getTestSeed(context));
    const panics = (): boolean =>
      compareExecution(executions.next().value, connectToLibrary("3.4.23")).harms.some(
        ({ reason }) => reason.includes("can't leave a non-joint config"),
      );
    expect(Array.from({ length: 1000 }).some(panics)).toBe(true);
  },
);

extendedTest("the library of 3.3 differs from a model with the appends of 3.4", (context) => {
  const wrong = withRules("etcd-3.3.27", { appendsAfterAccept: "whileRoom" });
  const sample = { count: 50, seed: getTestSeed(context) };
  expect(conformRandom(wrong, sample, connectToLibrary("3.3.27")).text).toMatch(/^DIFFERENT /);
});

extendedTest("the driver decodes the end of a joint change that 3.4 writes by itself", () => {
  const trace = readTraceFile(join(import.meta.dirname, "automatic-leave.trace.json"));
  // A driver that has run before may know the encoding from an earlier proposal.
  const driver = connectToEtcdDriver(buildDriver(fetchLibrary("3.4.23")));
  const property = join(import.meta.dirname, "automatic-leave.property.mjs");
  expect(conformTrace(trace, driver, property).text).toMatch(
    /^NOT REPRODUCED [^]*pendingConfIndex is 6/,
  );
});
