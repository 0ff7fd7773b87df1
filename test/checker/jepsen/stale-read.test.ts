/** Tests the model's stale read with the checker of client histories, which shares no code with it. */

import { expect } from "vitest";

import { validateHistories } from "#test/support/api.ts";
import { formatClientHistory } from "#test/support/client-history.ts";
import { checkCore } from "#test/support/core.ts";
import { extendedTest } from "#test/support/suite.ts";

extendedTest(
  "in 3.4.41, a delayed response to a retried ReadIndex request causes a later read to be stale (etcd#20418)",
  async () => {
    // The test of the known bugs (checker/examples/bugs) verifies the fix in 3.4.42.
    const result = await checkCore({ variant: "etcd-3.4.41", scenario: "reads" }, [
      "LinearizableReads",
    ]);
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
