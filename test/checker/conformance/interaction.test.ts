/** The runner of the library's interaction tests. */

import assert from "node:assert/strict";
import test from "node:test";

import { etcd34Rules, etcd36Rules } from "../../../model/cluster/variants.ts";
import { runInteractionTest } from "./interaction.ts";

/** The third member gets nothing until the first one has compacted its log. */
const snapshot = (next: number): string => `log-level none
----

add-nodes 3 voters=(1,2,3) index=5
----

campaign 1
----

stabilize 1 2
----

compact 1 6
----

deliver-msgs drop=(3)
----

tick-heartbeat 1
----

process-ready 1
----

stabilize 3
----

deliver-msgs 1
----

log-level debug
----

status 1
----
1: StateReplicate match=6 next=7
2: StateReplicate match=6 next=7
3: StateSnapshot match=0 next=${next} paused pendingSnap=6
`;

test("from 3.6 on, sending a snapshot advances the follower's next index", () => {
  for (const [version, next, other] of [
    [etcd36Rules, 7, 6],
    [etcd34Rules, 6, 7],
  ] as const) {
    assert.equal(runInteractionTest(snapshot(next), version).difference, null);
    assert.match(
      runInteractionTest(snapshot(other), version).difference ?? "",
      /StateSnapshot match=0 next=\d/,
    );
  }
});
