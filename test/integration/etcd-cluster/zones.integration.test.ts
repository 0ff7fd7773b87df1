/** Compares the simulation of a timeline with five real etcd servers in three zones. */

import { expect } from "vitest";

import { requireProgram } from "#test/support/programs.ts";
import { extendedTest } from "#test/support/suite.ts";
import { compareZonesWithModel } from "#test/tools/drill/zones/compare-zones.ts";

extendedTest(
  "real servers confirm chances within 15 points, and means within 10%",
  async (context) => {
    requireProgram("etcd", "etcd-server");
    requireProgram("strace", "strace");
    // The time limit keeps the further trials within the timeout of a test.
    const options = { etcd: "etcd", trials: 50, clusters: 4, repeatsMisses: true, maxSeconds: 780 };
    const { summary, misses } = await compareZonesWithModel(options);
    await context.annotate(summary.join("\n"));
    expect(summary).toHaveLength(6);
    expect(misses).toStrictEqual([]);
  },
);
