/** Estimates the recovery time of the etcd 3.1.4 incident (etcd#9464) with PreVote. */

import { check } from "quorate";

const config = { variant: "etcd-3.4+prevote", latency: 10 };
const { results } = await check(config, { properties: ["RecoveryTime"] });
const { meanMs, p99Ms } = results[0]?.recovery ?? {};
if (!meanMs || !p99Ms) throw new Error(`there is no estimate: ${results[0]?.reason}`);
for (const { value } of [meanMs, p99Ms]) console.log((value / 1000).toFixed(1));
// 2.1
// 3.0
