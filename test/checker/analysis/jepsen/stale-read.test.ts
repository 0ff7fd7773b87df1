/** Tests the model's stale read with the checker of client histories, which shares no code with it. */

import { expect } from "vitest";

import { validateHistories } from "#test/support/api.ts";
import { formatClientHistory } from "#test/support/client-history.ts";
import { checkCore } from "#test/support/core.ts";
import { extendedTest } from "#test/support/suite.ts";

extendedTest(
  "one member that is not yet upgraded can cause a stale read (etcd#20418)",
  async () => {
    // The test of the known bugs (checker/examples/bugs) checks 3.4.41, and the fix in 3.4.42.
    const scenario = {
      format: "quorate-scenario",
      version: 2,
      extends: "reads",
      memberOverrides: { "mn-0": { repeatedRead: "sameId" } },
    } as const;
    const result = await checkCore({ variant: "etcd-3.4.42", scenario }, ["LinearizableReads"]);
    expect(result.findings).toMatchObject([
      { verdict: "violated", trace: { steps: { length: 14 } } },
    ]);

    // The linearizability checker rejects the exported history, but not that of a prefix.
    const trace = result.traces["LinearizableReads"]!;
    const prefix = {
      ...trace,
      claim: { kind: "walk", property: "LinearizableReads" },
      steps: trace.steps.slice(0, -1),
    } as const;
    const { histories } = await validateHistories([
      { name: "stale", text: formatClientHistory(trace) },
      { name: "prefix", text: formatClientHistory(prefix) },
    ]);
    expect(histories.map(({ verdict }) => verdict)).toStrictEqual([
      "not-linearizable",
      "linearizable",
    ]);
  },
);
