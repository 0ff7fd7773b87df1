/**
 * The library's own tests agree with the model. Debian's golang-etcd-server-dev brings those of 3.4;
 * QUORATE_RAFT_TESTDATA names folders with those of other versions: `3.6:/path/to/raft/testdata`.
 */

import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";

import { etcd34Rules, etcd35Rules, etcd36Rules } from "../../../model/cluster/variants.ts";
import { runInteractionTest } from "../../checker/conformance/interaction.ts";

const versions = { "3.4": etcd34Rules, "3.5": etcd35Rules, "3.6": etcd36Rules } as const;

const ofDebian = "/usr/share/gocode/src/go.etcd.io/etcd/raft/testdata";
const given = (process.env["QUORATE_RAFT_TESTDATA"] ?? "").split(",").filter((one) => one !== "");

/** The features that the model is known not to support. */
const lacking =
  /^(joint consensus|the option (async-storage-writes|max-committed-size-per-ready)) /;

const isVersion = (name = ""): name is keyof typeof versions => name in versions;

for (const one of [`3.4:${ofDebian}`, ...given]) {
  const [version, folder = ""] = one.split(":");
  if (!isVersion(version))
    throw new Error(`QUORATE_RAFT_TESTDATA: ${one} does not begin with 3.4:, 3.5: or 3.6:`);
  test(`the library's own tests of ${version} agree with the model`, (context) => {
    assert.ok(existsSync(folder), `${folder} is missing: install golang-etcd-server-dev`);
    const files = readdirSync(folder).filter((name) => name.endsWith(".txt"));
    assert.ok(files.length > 0, `${folder} has no .txt files`);
    let whole = 0;
    for (const name of files) {
      const { unsupportedFeature: lacks, difference } = runInteractionTest(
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
