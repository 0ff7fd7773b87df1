/** Tests user-defined variants, scenarios and properties. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import {
  parseTrace,
  replay,
  type MemberView,
  type ScenarioFile,
  type UserProperty,
} from "#checker/api.ts";
import { withInvariantReductions } from "#checker/core/exhaustive/reductions.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { adaptUserInvariant } from "#checker/core/properties/user-code/user-property.ts";
import { withFullStateObservation } from "#checker/core/properties/user-code/views.ts";
import { loadUserProperties } from "#checker/model-check/options/property-files.ts";
import { overrideSearchConfig, type SearchConfig } from "#model/cluster/config.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { listOutcomes } from "#test/checker/model-check/check/support.ts";
import { check } from "#test/support/api.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { planFor } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

const syncRejoin = {
  variant: "etcd-3.4+prevote",
  scenario: "rejoin",
  electionTick: 3,
  delay: "sync",
} as const;

/** A copy of the built-in "rejoin" scenario that lists the initial state of every member. */
const rejoinCopy: ScenarioFile = {
  format: "quorate-scenario",
  version: 2,
  name: "rejoin-copy",
  extends: "rejoin",
  electionTick: 3,
  cluster: [
    {
      name: "sn-2",
      role: "leader",
      term: 151,
      log: [{ term: 151, last: 2603551 }],
      commit: 2603551,
    },
    { name: "mn-0", term: 151, vote: "sn-2", log: [{ term: 151, last: 2603551 }], commit: 2603551 },
    {
      name: "mn-1",
      condition: "restarted",
      term: 152,
      vote: "mn-1",
      log: [{ term: 151, last: 2602517 }],
      commit: 2602517,
    },
  ],
};

const createUserProperty = (
  name: string,
  isViolated: (members: readonly MemberView[]) => boolean,
): UserProperty => ({
  name,
  description: "A test property.",
  checkState: ({ members }) => (isViolated(members) ? "it is broken" : null),
});

/** A property that reads concrete term numbers, which term normalization would hide. */
const termsBelow153 = createUserProperty("TermsBelow153", (members) =>
  members.some(({ term }) => term >= 153),
);

/**
 * A property that is violated when two responses are in flight to the same member. Partial-order
 * reduction would hide that state.
 */
const oneResponse = createUserProperty("OneResponseAtATime", (members) =>
  members.some(({ inbox }) => inbox.filter(({ type }) => type === "MsgHeartbeatResp").length > 1),
);

/**
 * Tests whether a search finds a violation. It calls the explorer directly, because `check` rejects
 * reductions for user properties.
 */
async function findsViolation(
  property: UserProperty,
  searchConfig: SearchConfig,
): Promise<boolean> {
  const setup = { ...buildModelSetup(syncRejoin.variant, syncRejoin), searchConfig };
  const explored = await exploreStateSpace(withFullStateObservation(createReducedCluster(setup)), {
    properties: [adaptUserInvariant(property, "test")],
    limits: new Limits(),
    keepsGraph: false,
    exploresAll: false,
  });
  expect(explored.stopReason).toBeNull();
  return explored.violations[0] !== null;
}

slowTest("finds a violation of a user property that a reduction would hide", async () => {
  const setup = buildModelSetup(syncRejoin.variant, { searchConfig: { delay: syncRejoin.delay } });
  const full = withInvariantReductions(setup, adaptUserInvariant(termsBelow153, "test"));
  expect(
    await findsViolation(termsBelow153, overrideSearchConfig(full, { termNormalization: true })),
  ).toBe(false);
  expect(await findsViolation(oneResponse, overrideSearchConfig(full, { por: true }))).toBe(false);
  const { results } = await check(syncRejoin, {
    properties: [termsBelow153, oneResponse],
  });
  expect(results.map(({ property, verdict }) => [property, verdict])).toStrictEqual([
    ["TermsBelow153", "violated"],
    ["OneResponseAtATime", "violated"],
  ]);
});

test("a user property has a task of its own, so that built-in ones keep their reductions", () => {
  const { tasks } = planFor("etcd-3.6", {
    scenario: "rejoin",
    properties: ["ElectionSafety", termsBelow153],
  });
  expect(tasks.map(({ properties }) => properties)).toEqual([
    ["ElectionSafety"],
    ["TermsBelow153"],
  ]);
});

slowTest(
  "replay verifies the violation of a user property only if that property is provided",
  async () => {
    const { traces } = await check(syncRejoin, { properties: [termsBelow153] });
    const trace = parseTrace(JSON.stringify(traces["TermsBelow153"]));
    expect(trace.claim.propertyFile).toBe("TermsBelow153");
    expect(replay(trace).ok).toBe(true);
    expect(replay(trace, termsBelow153).ok).toBe(true);
    const other = replay(
      trace,
      createUserProperty("TermsBelow153", () => false),
    );
    expect(other).toStrictEqual({
      ok: false,
      step: null,
      error: "all steps are valid, but none violates TermsBelow153.",
    });
  },
);

test("reports a user property that throws or returns an invalid value", async () => {
  const candidate = (members: readonly MemberView[]): boolean =>
    members.some(({ role }) => role === "preCandidate");
  const noMember = undefined as unknown as MemberView;
  const failing: readonly (readonly [RegExp, (members: readonly MemberView[]) => unknown])[] = [
    [/checkState threw TypeError: .*term/, () => noMember.term],
    [
      /checkState threw TypeError: .*read only/,
      (members) => Object.assign(members[0] ?? {}, { term: 1 }),
    ],
    [
      /checkState returned nothing; expected a description of the violation, or null/,
      () => undefined,
    ],
    [/checkState returned true; expected a description/, () => true],
    [/checkState returned a promise/, () => Promise.resolve(null)],
    [/checkState returned an empty string/, () => " "],
  ];
  for (const [expected, callback] of failing) {
    const checkState = (({ members }) =>
      candidate(members) ? callback(members) : null) as NonNullable<UserProperty["checkState"]>;
    const property = { name: "Failing", description: "It fails.", checkState };
    await expect(check(syncRejoin, { properties: [property] })).rejects.toThrow(expected);
  }
});

test("imports TypeScript and JavaScript property modules, and rejects invalid ones", (context) => {
  const base = createTempDirectory(context);
  const sources: readonly (readonly [string, string, RegExp | string])[] = [
    [
      "a.ts",
      "export const property: object = { name: 'A', description: 's', checkState: (s: object) => null };",
      "A",
    ],
    [
      "b.mjs",
      "export const properties = [{ name: 'B', description: 's', checkTransition: () => null }];",
      "B",
    ],
    [
      "c.cjs",
      "module.exports = { property: { name: 'C', description: 's', checkState: () => null } };",
      "C",
    ],
    [
      "e.ts",
      "export const propertty = 1;",
      /e\.ts: the module does not export a property\. Add "export/,
    ],
    ["f.ts", "export const property = (;", /f\.ts: the module does not compile: f\.ts:1:\d+/],
    [
      "g.ts",
      "throw new Error('load failed');",
      /g\.ts: .* while loading at g\.ts:1: Error: load failed/,
    ],
    ["h.ts", "export const property = () => null;", /h\.ts: expected an object with name/],
    [
      "i.ts",
      "export const property = { name: 'I', description: 's', broken: () => null };",
      /unknown field "broken"/,
    ],
    [
      "j.ts",
      "export const property = { name: 'J', description: 's', checkState: true };",
      /J: checkState.* must be functions/,
    ],
    [
      "k.ts",
      "export const property = { name: 'K', description: 's' };",
      /K: expected checkState, checkTransition or eventually/,
    ],
    [
      "l.ts",
      "export const property = { name: 'ElectionSafety', description: 's', checkState: () => null };",
      /is a built-in property/,
    ],
    [
      "m.ts",
      "export const property = { name: 'TimeToStableLeader:7', description: 's', checkState: () => null };",
      /is a built-in property/,
    ],
    [
      "n.ts",
      "export const property = { name: 'N', checkState: () => null };",
      /description: expected a string/,
    ],
    [
      "o.ts",
      "export const property = { name: 'a,b', description: 's', checkState: () => null };",
      /name: expected .* got "a,b"/,
    ],
  ];
  for (const [name, source, expected] of sources) {
    const path = join(base, name);
    writeFileSync(path, source);
    if (typeof expected !== "string")
      expect(() => loadUserProperties(path), name).toThrow(expected);
    else
      expect(
        loadUserProperties(path).map((property) => property.name),
        name,
      ).toStrictEqual([expected]);
  }
  expect(() => loadUserProperties(join(base, "none.ts"))).toThrow(/none\.ts: no such file/);
});

test("an error in a TypeScript property names its source line", async (context) => {
  const path = join(createTempDirectory(context), "mine.ts");
  const lines = [
    'import type { UserProperty } from "quorate";',
    "enum Kind { Bad }",
    "const checkState = (): null => { throw new TypeError(Kind[0]); };",
    'export const property: UserProperty = { name: "Mine", description: "s", checkState };',
  ];
  writeFileSync(path, lines.join("\n"));
  await expect(check(syncRejoin, { properties: [path] })).rejects.toThrow(
    /Mine: checkState threw TypeError: Bad at mine\.ts:3\./,
  );
});

test("rejects an invalid scenario file and identifies the problem", async () => {
  const [first, second, third] = rejoinCopy.cluster ?? [];
  expect.assert(first !== undefined && second !== undefined && third !== undefined);
  const withThird = (change: object): object => ({
    cluster: [first, second, { ...third, ...change }],
  });
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ extends: "rejoins" }, /unknown scenario "rejoins"\. Did you mean rejoin\?/],
    [{ name: "rejoin" }, /"rejoin" is a built-in scenario/],
    [{ term: 7 }, /each member in "cluster" has its own/],
    [{ targets: ["mn-9"] }, /targets\[0\]: unknown member "mn-9"/],
    [{ budgets: { crash: 1 } }, /unknown field "crash"; did you mean "crashes"/],
    [{ cluster: [first, second, second] }, /the name "mn-0" is listed twice/],
    [withThird({ vote: "mn-7" }), /\(mn-1\)\.vote: unknown member "mn-7"/],
    [
      withThird({ commit: 2602518 }),
      /\(mn-1\)\.commit: expected at most \d+ \(the last log index\), got 2602518/,
    ],
    [withThird({ term: 150 }), /\(mn-1\)\.term: expected at least 151 .*, got 150/],
    [
      withThird({
        log: [
          { term: 2, last: 5 },
          { term: 1, last: 9 },
        ],
      }),
      /\(mn-1\)\.log\[1\]\.term: expected at least 2, got 1/,
    ],
    [
      withThird({ role: "leader" }),
      /\(mn-1\)\.role: expected "follower" for a member that is restarted/,
    ],
    [withThird({ lead: "mn-1" }), /\(mn-1\)\.lead: a follower cannot be its own leader/],
    [withThird({ condition: "asleep" }), /condition: expected one of "up".*, got "asleep"/],
  ];
  for (const [change, expected] of cases) {
    const scenario = { ...rejoinCopy, ...change } as ScenarioFile;
    await expect(check({ ...syncRejoin, scenario }), JSON.stringify(change)).rejects.toThrow(
      expected,
    );
  }
  await expect(check({ ...syncRejoin, scenario: rejoinCopy, members: 5 })).rejects.toThrow(
    /defines every member explicitly/,
  );
});

slowTest(
  "accepts a custom variant only if it has an unused name and extends a known variant",
  async () => {
    const variant = {
      format: "quorate-variant",
      version: 2,
      name: "mine",
      extends: "etcd-3.4",
    } as const;
    const rules = { preVote: true };
    const { traces } = await check(
      { ...syncRejoin, variant: { ...variant, rules } },
      { properties: ["TimeToStableLeader"] },
    );
    const trace = parseTrace(JSON.stringify(traces["TimeToStableLeader"]));
    expect([trace.variant, trace.rules.preVote]).toStrictEqual(["mine", true]);
    expect(replay(trace).ok).toBe(true);
    const rejected: readonly (readonly [object, RegExp])[] = [
      [{ name: "etcd-3.4" }, /"etcd-3\.4" is a built-in variant/],
      [{ extends: "etcd-3.9" }, /unknown variant "etcd-3\.9"\. Did you mean etcd-3\.4/],
      [{ extends: undefined }, /missing required field "extends"/],
      [{ rules: { prevote: true } }, /unknown field "prevote"; did you mean "preVote"/],
    ];
    for (const [change, expected] of rejected) {
      await expect(
        check({ ...syncRejoin, variant: { ...variant, rules, ...change } }),
      ).rejects.toThrow(expected);
    }
  },
);

slowTest(
  "a scenario file that copies the built-in rejoin scenario gives the same state count and results",
  async () => {
    const options = { properties: ["safety", "TimeToStableLeader", "StepDowns"] };
    const named = await check(syncRejoin, options);
    const { results, traces } = await check({ ...syncRejoin, scenario: rejoinCopy }, options);
    expect(listOutcomes(results)).toStrictEqual(listOutcomes(named.results));
    expect(results[0]!.states).toBe(named.results[0]!.states);
    const trace = traces["TimeToStableLeader"];
    expect(trace?.scenario).toBe("rejoin-copy");
    expect(replay(parseTrace(JSON.stringify(trace))).ok).toBe(true);
  },
);
