/** Tests interaction.ts, which runs the interaction tests of etcd-io/raft on the model. */

import { expect, test } from "vitest";

import { etcd3_4RaftRules, etcd3_6RaftRules } from "#model/cluster/variants/variants.ts";
import { runInteractionTest } from "./interaction.ts";

/** Returns a test in which member 3 receives no message until member 1 has compacted its log. */
const createSnapshotTest = (next: number): string => `log-level none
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

test("in etcd 3.6 and later, sending a snapshot advances the follower's next index", () => {
  for (const [version, next, wrongNext] of [
    [etcd3_6RaftRules, 7, 6],
    [etcd3_4RaftRules, 6, 7],
  ] as const) {
    expect(runInteractionTest(createSnapshotTest(next), version).difference).toBeNull();
    expect(runInteractionTest(createSnapshotTest(wrongNext), version).difference ?? "").toMatch(
      /StateSnapshot match=0 next=\d/,
    );
  }
});
