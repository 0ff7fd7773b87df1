/** Analyzes the logs of etcd#9464, and lists the leaders in the trace that reproduces them. */

import { incident } from "quorate";

const { report, traces } = await incident(["traces/examples/incident.txt"], { maxSeconds: 600 });
console.log(report.outages[0]?.cause.kind, report.match?.result);
for (const { changes, leader } of traces["trace"]?.steps ?? [])
  if (changes.leader !== undefined && leader !== null) console.log(leader);
// disruption found
// mn-0
// sn-2
// mn-0
