/** Checks two properties and replays the counterexample. */

import { check, replay } from "quorate";

const report = await check("etcd-3.1.4", {
  scenario: "rejoin",
  electionTick: 3,
  property: ["ElectionSafety", "StepDowns"],
});
for (const [property, { verdict, worst }] of Object.entries(report.summary.properties))
  console.log(property, verdict, worst ?? "");
const lasso = report.traces["StepDowns"];
if (lasso !== undefined) console.log(lasso.claim.kind, replay(lasso).ok);
// ElectionSafety holds
// StepDowns violated unbounded
// lasso true
