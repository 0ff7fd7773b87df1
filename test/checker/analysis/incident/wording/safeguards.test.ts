/**
 * Lists the precautions that advice on settings must contain, and demands each of every combination of changes
 * to which it applies.
 */

import { expect, test } from "vitest";

import {
  describeChanges,
  type AdvisedChange,
  type MissingLeader,
} from "#checker/analysis/incident/wording/advice.ts";

const preVoteChanges: AdvisedChange[] = [
  { kind: "preVote", mayNeedUpgrade: false, enabled: [] },
  { kind: "preVote", mayNeedUpgrade: true, enabled: [] },
  { kind: "preVote", mayNeedUpgrade: false, enabled: ["a"] },
  { kind: "preVote", mayNeedUpgrade: true, enabled: ["a"] },
  { kind: "upgrade" },
];
const longerTimers: AdvisedChange = { kind: "longerTimers", member: "c" };
const equalTimers: AdvisedChange = { kind: "equalTimers" };
const combinations: AdvisedChange[][] = [
  ...preVoteChanges.flatMap((change) => [[change], [longerTimers, change], [change, equalTimers]]),
  [longerTimers],
  [equalTimers],
  [{ kind: "defaultTimers" }],
];
const missingLeaders: (MissingLeader | null)[] = [
  null,
  { kind: "blocked", member: "c" },
  { kind: "cluster" },
  { kind: "members", members: ["b", "c"] },
];

const cases = combinations.flatMap((changes) =>
  [[], ["c"]].flatMap((first) =>
    missingLeaders.map((missing) => ({
      changes,
      first,
      missing,
      ...describeChanges(changes, first, missing),
    })),
  ),
);
type Case = (typeof cases)[number];
type Condition = (each: Case) => boolean;

const advises =
  (...kinds: AdvisedChange["kind"][]): Condition =>
  ({ changes }) =>
    changes.some(({ kind }) => kinds.includes(kind));
const lacksLeader =
  (kind: MissingLeader["kind"]): Condition =>
  ({ missing }) =>
    missing?.kind === kind;
const restartsAll = advises("preVote", "upgrade", "equalTimers", "defaultTimers");
const mayNeedUpgrade: Condition = ({ changes }) =>
  changes.some((change) => change.kind === "preVote" && change.mayNeedUpgrade);
const healthy = "until every member is healthy, has the leader's log, and has heard from it again";

type Safeguard = [title: string, applies: Condition, text: RegExp | string];

const inFix: Safeguard[] = [
  [
    "every member needs the flag",
    advises("preVote"),
    /--pre-vote on every member|every other member has --pre-vote/,
  ],
  ["the flag needs 3.4", mayNeedUpgrade, "needs etcd 3.4 or later"],
  ["older releases need an upgrade", advises("upgrade"), /needs an upgrade.* since etcd 3\.5/],
  ["both timers change", advises("longerTimers", "equalTimers"), /interval and --election-timeout/],
  ["the fast member slows down", advises("longerTimers"), /Give c the same .* as the others/],
  ["PreVote precedes the timers", advises("equalTimers"), /member has PreVote, and no sooner/],
  ["default timers are no cure", advises("defaultTimers"), "but not prevent it"],
  ["default timers have a price", advises("defaultTimers"), "causes a needless election sooner"],
  [
    "one restart brings a leader back, if all are connected",
    lacksLeader("blocked"),
    /If the cluster still has no stable leader, restart c .* all members run and can reach each other/,
  ],
  [
    "nothing begins without a leader",
    lacksLeader("cluster"),
    /Begin only when the cluster has a leader again\. The logs do not show which step/,
  ],
  ["nor while members lack one", lacksLeader("members"), "only when b and c have a leader again"],
];

const inSteps: Safeguard[] = [
  ["one member restarts at a time", restartsAll, "one member at a time"],
  ["the leader is last", restartsAll, /the leader last|end with the leader/],
  ["a fast member is first", (each) => restartsAll(each) && each.first.length > 0, "Begin with c,"],
  ["each restart waits", restartsAll, `Before each restart, wait ${healthy}`],
  ["a single restart waits", (each) => !restartsAll(each), new RegExp(`${healthy}. Restart c`)],
  ["the rollout is finished", restartsAll, /do not stop halfway/i],
  ["no minor release is skipped", advises("upgrade"), "one minor release at a time"],
  ["the way has a risk", advises("upgrade"), "a restart can still cause such an outage"],
  [
    "the last release serves no stale reads",
    advises("upgrade"),
    /End on the latest patch .* before 3\.4\.42, 3\.5\.28 and 3\.6\.9 can serve stale reads/,
  ],
  ["3.4 needs the flag", advises("upgrade"), "3.4 has it only with --pre-vote"],
  ["the last release is supported", advises("upgrade"), "a release that etcd still supports"],
  ["each upgrade begins at the latest patch", advises("upgrade"), "from its latest patch"],
  [
    "etcd's guide decides whether an upgrade can roll",
    advises("upgrade"),
    /rules out some rolling upgrades.* auth .*etcd\.io.* In a rolling upgrade, restart/,
  ],
  ["an upgrade for the flag follows the guide too", mayNeedUpgrade, "etcd.io/docs/latest/upgrades"],
  [
    "a flag can be ignored or fatal, before any restart",
    advises("preVote", "longerTimers", "equalTimers", "defaultTimers"),
    /--config-file\. etcd ignores flags .* does not start if a flag repeats a variable\..* restart/i,
  ],
  ["the flag needs 3.4", mayNeedUpgrade, /3\.4 or later.* with --pre-vote/],
  ["PreVote precedes the timers", advises("equalTimers"), /every member has PreVote.* new timers/],
  ["the fast member slows down", advises("longerTimers"), /new timers of c|c with the new timers/],
  ["the rest waits for a leader", lacksLeader("blocked"), /^These steps apply once there is a/],
  ["nothing begins without a leader", lacksLeader("cluster"), /^Begin only when the cluster has/],
  ["nor while members lack one", lacksLeader("members"), /^Begin only when b and c have/],
];

function expectSafeguard([, applies, text]: Safeguard, part: "fixes" | "steps"): void {
  const applicable = cases.filter(applies);
  expect(applicable).not.toEqual([]);
  for (const each of applicable) expect(each[part].join(" ")).toMatch(text);
}

test.for(inFix)("the fix says that %s", (safeguard) => expectSafeguard(safeguard, "fixes"));

test.for(inSteps)("the steps say that %s", (safeguard) => expectSafeguard(safeguard, "steps"));

test("a fix says what to change in at most three sentences, and only urgent advice follows", () => {
  for (const { fixes, missing } of cases) {
    expect(fixes[0]!.split(". ").length, fixes[0]).toBeLessThanOrEqual(3);
    expect(fixes).toHaveLength(missing === null ? 1 : 2);
  }
});
