/**
 * The library's own tests agree with the model. Debian's golang-etcd-server-dev brings those of 3.4;
 * QUORATE_RAFT_TESTDATA names folders with those of other versions: `3.6:/path/to/raft/testdata`.
 */

import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";

import { etcd34Rules, etcd35Rules, etcd36Rules } from "../../../model/cluster/variants.ts";
import { played } from "./interaction.ts";

const versions = { "3.4": etcd34Rules, "3.5": etcd35Rules, "3.6": etcd36Rules } as const;

const ofDebian = "/usr/share/gocode/src/go.etcd.io/etcd/raft/testdata";
const given = (process.env["QUORATE_RAFT_TESTDATA"] ?? "").split(",").filter((one) => one !== "");

/** What the model lacks, as the player names it. */
const lacking =
  /^(joint consensus|the option (async-storage-writes|max-committed-size-per-ready)) /;

const isVersion = (name = ""): name is keyof typeof versions => name in versions;

for (const one of [`3.4:${ofDebian}`, ...given]) {
  const [version, folder = ""] = one.split(":");
  if (!isVersion(version))
    throw new Error(`QUORATE_RAFT_TESTDATA: ${one} does not begin with 3.4:, 3.5: or 3.6:`);
  const skip = existsSync(folder) ? false : `${folder} is missing: install golang-etcd-server-dev`;
  test(`the library's own tests of ${version} agree with the model`, { skip }, (context) => {
    const files = readdirSync(folder).filter((name) => name.endsWith(".txt"));
    assert.ok(files.length > 0, `${folder} has no .txt files`);
    let whole = 0;
    for (const name of files) {
      const { lacks, difference } = played(
        readFileSync(join(folder, name), "utf8"),
        versions[version],
      );
      assert.equal(difference, null, name);
      if (lacks === null) whole += 1;
      else context.diagnostic(`${name} is played only up to what the model lacks: ${lacks}`);
      assert.match(lacks ?? "joint consensus (line 1)", lacking, name);
    }
    context.diagnostic(`${whole} of ${files.length} files agree from beginning to end`);
    assert.ok(2 * whole > files.length, `only ${whole} files are played to their end`);
  });
}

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

test("from 3.6 on a leader goes on after a snapshot as soon as it is sent", () => {
  for (const [version, next, other] of [
    [etcd36Rules, 7, 6],
    [etcd34Rules, 6, 7],
  ] as const) {
    assert.equal(played(snapshot(next), version).difference, null);
    assert.match(
      played(snapshot(other), version).difference ?? "",
      /StateSnapshot match=0 next=\d/,
    );
  }
});
