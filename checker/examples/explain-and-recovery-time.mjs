/**
 * Finds the final leader of the etcd 3.1.4 incident (etcd#9464) from its logs, and computes the
 * recovery time with PreVote.
 */

import { check, explain, parseLogs } from "quorate";

const history = await parseLogs(["test/traces/logs/samples/incident.txt"]);
const { leader } = explain(history);
console.log(leader.member, leader.term);
const { results } = await check({ variant: "etcd-3.4+prevote" }, { properties: ["RecoveryTime"] });
const recovery = results[0]?.recovery;
if (recovery === undefined) throw new Error("the distribution was not computed");
const { meanTicks, p99Ticks, tickMs } = recovery;
for (const ticks of [meanTicks, p99Ticks]) console.log((((ticks ?? 0) * tickMs) / 1000).toFixed(1));
// mn-0 159
// 2.4
// 3.0
