/** Computes the recovery time of the etcd 3.1.4 incident (etcd#9464) with PreVote. */

import { check } from "quorate";

const { results } = await check({ variant: "etcd-3.4+prevote" }, { properties: ["RecoveryTime"] });
const recovery = results[0]?.recovery;
if (recovery === undefined) throw new Error("the distribution was not computed");
const { meanTicks, p99Ticks, tickMs } = recovery;
for (const ticks of [meanTicks, p99Ticks]) console.log((((ticks ?? 0) * tickMs) / 1000).toFixed(1));
// 2.4
// 3.0
