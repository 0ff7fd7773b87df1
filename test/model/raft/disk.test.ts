/** Specifies what a member does once its disk has stalled, and what it reads after the power loss. */

import { expect, test, vi } from "vitest";

import { awaitsDisk, listRestartStates, stallDisk } from "#model/cluster/faults/power-loss.ts";
import * as modules from "#model/cluster/variants/variant-modules.ts";
import { applyStall, mayLoseWrites, type Storage } from "#model/raft/disk.ts";
import { stepWithoutOutput } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import {
  buildLog,
  buildMessage,
  buildNode,
  buildRules,
  type FixtureOverrides,
} from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

type Fields = FixtureOverrides<NodeState>;
type Fsync = NonNullable<VersionRules["fsync"]>;
type Step = [change: Fields, fsync?: Fsync, storage?: Storage];

const rules = buildRules();
/** A follower in term 5 without a vote, which has committed half of the log 444555. */
const start = buildNode({ applied: 2 });

/** Stalls the disk, and takes steps that each send one message. Of the own state, only `kept` is stored. */
function run(...steps: Step[]) {
  const module: Partial<modules.VariantModuleTransitions> = {
    own: { kept: 0, lost: 0 },
    durable: ["kept"],
  };
  vi.spyOn(modules, "getVariantModuleTransitions").mockReturnValue(
    module as modules.VariantModuleTransitions,
  );
  return steps.reduce(
    ({ node }, [change, fsync, storage]) => {
      const after = buildNode({ ...node, ...change });
      const result = { ...stepWithoutOutput(after), sent: [buildMessage("MsgAppResp")] };
      return applyStall(node, result, { ...rules, ...(fsync && { fsync }) }, storage);
    },
    stepWithoutOutput(stallDisk(start, rules)!),
  );
}

function describeOutcome(step: Step): string {
  const { node, sent } = run(step);
  return `${sent.length > 0 ? "sends" : "is silent"} and ${awaitsDisk(node) ? "waits" : "goes on"}`;
}

const append = { log: buildLog("4445555") };
const leaderAppend = { ...append, role: "leader" } as const;
const holding = { holds: () => true };

specify("a member with a stalled disk", describeOutcome, {
  "is silent and waits": {
    "it enters a term": [{ term: 6 }, "parallel"],
    "it votes": [{ vote: 2 }, "parallel"],
    "it appends as a follower": [append, "parallel"],
    "it changes its durable own state": [{ own: { kept: 1 } }, "parallel"],
    "it leads, and commits the entry that it appends": [{ ...leaderAppend, commit: 7 }, "parallel"],
    "it leads, and syncs before it sends": [leaderAppend, "beforeSend"],
    "it commits, and writes are instant": [{ commit: 4 }],
    "it applies, and writes are instant": [{ applied: 3 }],
  },
  "sends and waits": {
    "it leads, and commits only older entries": [{ ...leaderAppend, commit: 6 }, "parallel"],
    "it leads, and may commit before it syncs": [
      { ...leaderAppend, commit: 7 },
      "parallelWithCommit",
    ],
    "its module syncs a vote late": [{ vote: 2 }, "parallel", { sync: () => "afterSend" }],
  },
  "sends and goes on": {
    "it stores nothing": [{ lead: 3, own: { lost: 1 } }, "beforeSend", holding],
    "it only commits": [{ commit: 4 }, "parallel"],
    "it never syncs": [{ vote: 2 }, "never"],
  },
  "is silent and goes on": { "its module holds the message": [append, "never", holding] },
});

const vote = { term: 6, vote: 2, own: { kept: 1, lost: 1 } };
const torn: Step = [
  vote,
  "never",
  {
    writes: (_, { term, vote }) => [{ term }, { term }, { own: { kept: 1 } }, { vote }],
  },
];

test.for<[string, Step[], string[]]>([
  ["no step", [], ["5 0 0,0"]],
  ["an atomic write", [[vote, "never"]], ["5 0 0,1"]],
  ["a step of several writes", [torn], ["5 0 0,1", "6 0 0,1", "6 0 1,1", "6 2 1,1"]],
  ["such a step behind a lost write", [[append, "never"], torn], ["5 0 0,1"]],
])("after %s, a restart reads one of these terms, votes and own states", ([, steps, expected]) => {
  const states = listRestartStates(run(...steps).node, rules);
  expect(
    states.map(({ term, vote, own }) => `${term} ${vote} ${Object.values(own!).join()}`),
  ).toEqual(expected);
});

test("a disk stalls once, and that alone loses nothing", () => {
  const stalled = stallDisk(start, rules)!;
  expect(stallDisk(stalled, rules)).toBeNull();
  for (const node of [start, stalled])
    expect([awaitsDisk(node), listRestartStates(node, rules)]).toEqual([false, [start]]);
});

test("a stall does not hide a panic", () => {
  const result = { ...stepWithoutOutput(buildNode({ term: 6 })), panic: "bug" };
  expect(applyStall(run().node, result, rules)).toBe(result);
});

specify("a variant may lose writes", mayLoseWrites, {
  yes: { "it says when it syncs": { fsync: "beforeSend" } },
  no: { "it does not": {} },
});
