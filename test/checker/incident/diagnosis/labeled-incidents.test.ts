/**
 * Tests the analysis on incidents that are labeled with their final leader. The `field/` cases are
 * hand-written, and the `everyday/` cases were recorded on real servers.
 */

import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";

import { expect, test } from "vitest";

import { explainLogs } from "#test/tools/incidents/score.ts";

interface LabeledIncident {
  readonly name: string;
  /** A description of the incident that justifies the label. */
  readonly why: string;
  /** Fields that are absent are not checked. A string of the form `a|b` matches either value. */
  readonly leader: Partial<Record<"state" | "member" | "term", string | number>>;
  readonly logs: readonly { readonly name: string; readonly text: string }[];
}

const corpus = brotliDecompressSync(
  readFileSync(new URL("samples/cases.json.br", import.meta.url)),
);

for (const { name, why, leader: expected, logs } of JSON.parse(
  corpus.toString(),
) as LabeledIncident[]) {
  test(`finds the final leader of ${name}`, async () => {
    const findings = await explainLogs(logs);
    const leader = { ...findings.end, member: findings.leader };
    for (const field of ["state", "member", "term"] as const) {
      if (expected[field] === undefined) continue;
      const accepted = String(expected[field]).split("|");
      expect(accepted, `${leader.message}\n${why}`).toContain(String(leader[field]));
    }
  });
}
