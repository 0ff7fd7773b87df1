/** Estimates the recovery time of the etcd 3.1.4 incident (etcd#9464) with PreVote. */

import { check } from "quorate";

const { summary } = await check("etcd-3.4+prevote", { property: "RecoveryTime", latency: "10ms" });
const { recovery, reason } = summary.properties["RecoveryTime"] ?? {};
const { meanMs, p99Ms } = recovery ?? {};
if (!meanMs || !p99Ms) throw new Error(`there is no estimate: ${reason}`);
for (const { value } of [meanMs, p99Ms]) console.log((value / 1000).toFixed(1));
// 2.1
// 3.0
