/** Takes each step of differences.ts in two libraries, each of which must reject the other's rule. */

import { omit } from "es-toolkit";
import { expect, test } from "vitest";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import type { InputWithChosenTimeouts } from "#model/raft/inputs.ts";
import { stepNode } from "#model/raft/step.ts";
import { buildRules } from "#test/support/builders.ts";
import { extendedTest } from "#test/support/suite.ts";
import { ruleDifferences } from "./differences.ts";
import { newestLibrary, readLibraryValue, type LibraryRelease } from "./libraries.ts";
import { assertAgreement } from "./oracle.ts";

for (const { name, node: open, input: request, ...difference } of ruleDifferences) {
  const { rule, until, since = newestLibrary, skipsOlder } = difference;
  const input = { ...request, draws: [] } as InputWithChosenTimeouts;

  function compare(release: LibraryRelease, other: LibraryRelease): void {
    const rules = buildRules(resolveVariant(release).rules);
    // Libraries before 3.6 do not track the commit index that they have sent.
    const progress = open.progress.map((peer) =>
      rules.commitUpdate ? peer : omit(peer, ["sentCommit"]),
    );
    const node = { ...open, progress, timeoutOpen: false };
    const wrong = { ...rules, [rule]: readLibraryValue(other, rule) };
    const [expected, unexpected] = [rules, wrong].map((each) => stepNode(node, input, each));
    expect(expected!.panic).toBeNull();
    expect({ ...unexpected, events: [] }).not.toStrictEqual({ ...expected, events: [] });

    assertAgreement({ node, input, rules }, release);
    expect(() => assertAgreement({ node, input, rules: wrong }, release)).toThrow(/differs/);
  }

  (since === newestLibrary ? test : extendedTest)(name, () => compare(since, until));
  if (!skipsOlder) extendedTest(`${name}, but not in ${until}`, () => compare(until, since));
}
