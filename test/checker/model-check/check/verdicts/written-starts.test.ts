/** Specifies what the checker concludes about the past from the initial state in a file. */

import { expect, test } from "vitest";

import { formatBounds } from "#checker/model-check/check/bounds.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { withProgressReductions } from "#checker/core/exhaustive/reductions.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { startPath } from "#model/cluster/path.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { selectReductions } from "#model/reductions/registry.ts";
import { check } from "#test/support/api.ts";
import { specify } from "#test/support/specify.ts";
import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";
import { readCase } from "./laws.support.ts";

const removed = readCase("applied-own-removal");
const leader = removed.cluster![0]!;
const addition = { term: 2, last: 3, change: { kind: "addVoter", member: "a" } } as const;

specify(
  "a member whose committed entries remove it",
  ([member, file]: [Partial<ScenarioFileMember>, Partial<ScenarioFile>?]) => {
    const cluster = removed.cluster!.with(0, { ...leader, role: "follower", ...member });
    const setup = buildModel("etcd-3.6", { scenario: { ...removed, cluster, ...file } });
    return createUnreducedCluster(setup).initial[0].localStates[0]!.up ? "runs" : "is down";
  },
  {
    "is down": { "it has applied them": [{}], "it has compacted them": [{ compacted: 2 }] },
    runs: {
      "it has not applied them": [{ applied: 1 }],
      "it was added again": [{ log: [...leader.log, addition], commit: 3 }],
      "it has never been a member": [{}, { voters: ["b", "c"], learners: [] }],
      "removed members keep running": [{}, { removedMembers: "keep-running" }],
    },
  },
);

const header = { format: "quorate-scenario", version: 2, name: "written" } as const;
const entry = { term: 1, last: 1 };
const holder = { term: 1, commit: 1, log: [entry] };
const absent = { name: "c", term: 0, log: [], condition: "down" } as const;
const outside = { voters: ["a", "b"], learners: [] };
const addsC = { changes: [{ kind: "addVoter", member: "c" }] } as const;
const anyChange = { budgets: { reconfigurations: 1 } };

function buildStart(file: Partial<ScenarioFile>, first: Partial<ScenarioFileMember>, last = {}) {
  const cluster = [
    { name: "a", ...holder, role: "leader", ...first },
    { name: "b", ...holder },
    { ...absent, ...last },
  ] as const;
  return buildModel("etcd-3.6", { scenario: { ...header, cluster, ...file } });
}

const hasAddedC = { log: [entry, { term: 1, last: 2, change: addsC.changes[0] }] };

specify(
  "without a budget of restarts, a member that is down",
  ([file, first = {}, last]: [Partial<ScenarioFile>, Partial<ScenarioFileMember>?, object?]) => {
    const setup = buildStart({ ...file, budgets: { crashes: 1, ...file.budgets } }, first, last);
    const path = startPath(createUnreducedCluster(setup));
    const take = (kind: string) => path.take(({ action }) => action.kind === kind, asNodeId(3));
    const starts = take("restart");
    expect(formatBounds(listBounds({ kind: "scenario" }, setup)).includes("c may start once")).toBe(
      starts,
    );
    if (!starts) return "stays down";
    expect(take("crash")).toBe(true);
    return take("restart") ? "starts again" : "starts once";
  },
  {
    "starts once": {
      "a planned change adds it": [{ ...outside, ...addsC }],
      "a planned change promotes it": [{ voters: ["a", "b"], ...addsC }],
      "an arbitrary change may add it": [{ ...outside, ...anyChange }],
    },
    "stays down": {
      "it is a voter": [anyChange],
      "it is a learner": [{ voters: ["a", "b"], ...anyChange }],
      "it is a learner that is to be removed": [
        { voters: ["a", "b"], changes: [{ kind: "remove", member: "c" }] },
      ],
      "nothing adds it": [outside],
      "it has a log": [{ ...outside, ...addsC }, {}, { ...holder, commit: 0 }],
      "an entry has added it": [{ ...outside, ...anyChange }, hasAddedC],
    },
  },
);

test("no reduction ignores a member that has yet to start", () => {
  const ignoresDown = (file: Partial<ScenarioFile>): boolean => {
    const setup = buildStart(file, {});
    const searchConfig = withProgressReductions(setup.searchConfig);
    return selectReductions({ ...setup, searchConfig }).includes("down members");
  };
  expect(ignoresDown(outside)).toBe(true);
  expect(ignoresDown({ ...outside, ...addsC })).toBe(false);
  expect(ignoresDown({ ...outside, ...anyChange })).toBe(false);
});

const uncommitted = { log: [{ term: 1, last: 2 }] };

specify(
  "a leader with an entry beyond the commit index that the file gives",
  ([file, first]: [Partial<ScenarioFile>, Partial<ScenarioFileMember>]) => {
    const { node } = createUnreducedCluster(buildStart(file, first)).initial[0].localStates[0]!;
    return `committed ${node.commit}, applied ${node.applied}, tracks ${node.progress.length}`;
  },
  {
    "committed 2, applied 2, tracks 3": {
      "it is the sole voter": [{ voters: ["a"] }, uncommitted],
    },
    "committed 2, applied 2, tracks 2": {
      "that entry adds a second voter": [{ voters: ["a"], learners: [] }, hasAddedC],
    },
    "committed 2, applied 0, tracks 3": {
      "it is behind in applying": [
        { voters: ["a"], ...anyChange },
        { ...uncommitted, applied: 0 },
      ],
    },
    "committed 1, applied 1, tracks 3": {
      "there is a second voter": [{ voters: ["a", "b"] }, uncommitted],
      "the entry is of an earlier term": [{ voters: ["a"] }, { ...uncommitted, term: 2 }],
    },
  },
);

test("a follower's leader counts as a leader of its term", async () => {
  const config = { variant: "etcd-3.6", scenario: readCase("names-second-leader") };
  expect((await check(config, { properties: ["ElectionSafety"] })).verdict).toBe("fail");
});
