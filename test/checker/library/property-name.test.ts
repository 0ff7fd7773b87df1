import { uniq } from "es-toolkit";
import { expect, test } from "vitest";

import { check, properties, UsageError } from "#checker/api.ts";
import { propertyGroups } from "#checker/core/properties/properties.ts";
import type { BuiltInPropertyName } from "#checker/library/property-name.ts";

const typed: Record<BuiltInPropertyName, null> = {
  ElectionRounds: null,
  StepDowns: null,
  TimeToStableLeader: null,
  RecoveryTime: null,
  safety: null,
  liveness: null,
  ElectionSafety: null,
  LeaderAppendOnly: null,
  LogMatching: null,
  LeaderCompleteness: null,
  StateMachineSafety: null,
  VoteOncePerTerm: null,
  TermMonotonic: null,
  CommitMonotonic: null,
  CommittedEntriesSurvive: null,
  NoPanic: null,
  LinearizableReads: null,
  NoTransferTimeoutOrStaleTarget: null,
  EventuallyStableLeader: null,
  StableLeaderReachable: null,
  EventuallyFollowed: null,
  EventuallyCaughtUp: null,
  EventuallyCommitted: null,
  EventuallyResigns: null,
  EventuallyRecovers: null,
  BaseComparison: null,
};

test("the type has the name of every built-in property and group, and no other", () => {
  const names = properties.map(({ name }) => name.split(":")[0]!);
  expect(Object.keys(typed).sort()).toEqual(uniq([...names, ...propertyGroups.keys()]).sort());
});

test("a typo is an error of the compiler, and of the call", async () => {
  const calls = [
    // @ts-expect-error -- alone
    () => check("etcd-3.6", { property: "ElectionSafty" }),
    // @ts-expect-error -- in an array
    () => check("etcd-3.6", { property: ["safety", "ElectionRound:3"] }),
    // @ts-expect-error -- in a list
    () => check("etcd-3.6", { property: "safety,livenes" }),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow(UsageError);
});

test("limits, lists and computed names compile", async () => {
  const rounds: number = 3;
  const computed: string[] = ["NoPanic"];
  const small = { scenario: "rejoin", electionTick: 3, maxStates: 10 };
  const results = await Promise.all([
    check("etcd-3.6", { ...small, property: ["NoPanic", `ElectionRounds:${rounds}`] }),
    check("etcd-3.6", { ...small, property: "NoPanic,StepDowns:0" }),
    check("etcd-3.6", { ...small, property: computed }),
  ]);
  for (const { summary } of results) expect(summary.properties).toHaveProperty("NoPanic");
});
