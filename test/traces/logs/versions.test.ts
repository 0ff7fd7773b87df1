/** What etcd changed after 3.4 moves no worst case and no odds. */

import assert from "node:assert/strict";
import test from "node:test";

import { check, odds } from "../../../checker/api.ts";

const versions = ["etcd-3.4+prevote", "etcd-3.5", "etcd-3.6"];
const asked = [
  "ElectionRounds",
  "Elections",
  "StepDowns",
  "TimeToStableLeader",
  "EventuallyStableLeader",
  "StableLeaderReachable",
];

for (const scenario of ["rejoin", "rejoin-far-behind"]) {
  test(`3.4 with PreVote, 3.5 and 3.6 give the same answers from ${scenario}`, async () => {
    const answers = [];
    for (const variant of versions) {
      const setup = { variant, scenario, electionTick: 3, delay: "sync" } as const;
      const { results } = await check(setup, { properties: asked });
      const { distribution } = odds({ variant, scenario, electionTick: 3 });
      answers.push([results.map(({ verdict, worst }) => [verdict, worst]), distribution]);
    }
    const [first, ...later] = answers;
    for (const answer of later) assert.deepEqual(answer, first);
  });
}
