/** Checks two properties and replays the counterexample. */

import { check, replay } from "quorate";

const found = await check(
  { variant: "etcd-3.1.4", scenario: "rejoin", electionTick: 3, network: "sync" },
  { properties: ["ElectionSafety", "StepDowns"], maxSeconds: 60 },
);
for (const { property, verdict, worst } of found.results)
  console.log(property, verdict, worst ?? "");
const lasso = found.traces["StepDowns"];
if (lasso !== undefined) console.log(lasso.kind, replay(lasso).ok);
// ElectionSafety holds
// StepDowns violated unbounded
// lasso true
