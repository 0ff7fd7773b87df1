/** Analyzes the logs of etcd#9464, and lists the leaders in the trace that reproduces them. */

import { fileURLToPath } from "node:url";
import { incident } from "quorate";

const log = new URL("traces/examples/incident.txt", import.meta.resolve("quorate/package.json"));
const { report, traces } = await incident([fileURLToPath(log)], { maxSeconds: 600 });
console.log(report.outages[0]?.cause.kind, report.match?.result);
for (const { changes, leader } of traces["trace"]?.steps ?? [])
  if (changes.leader !== undefined && leader !== null) console.log(leader);
// disruption found
// mn-0
// sn-2
// mn-0
