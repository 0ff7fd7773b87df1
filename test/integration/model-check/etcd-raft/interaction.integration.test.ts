/**
 * Runs the interaction tests of etcd's newest Raft library on the model. To add other versions, set
 * QUORATE_RAFT_TESTDATA to a comma-separated list such as `3.6:/path/to/raft/testdata`.
 */

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { newestRelease } from "#model/cluster/variants/releases.ts";
import { runInteractionTest } from "#test/conformance/interaction.ts";
import { fetchLibrary, newestLibrary } from "./libraries.ts";

const extraTestdata = (process.env["QUORATE_RAFT_TESTDATA"] ?? "")
  .split(",")
  .filter((entry) => entry !== "");

/** The features that the model is known not to support. */
const knownUnsupported = /^the option (async-storage-writes|max-committed-size-per-ready) /;

const newestTestdata = `${newestRelease}:${fetchLibrary(newestLibrary)}/testdata`;

for (const entry of [newestTestdata, ...extraTestdata]) {
  const [version, directory = ""] = entry.split(":");
  const { rules } = resolveVariant(`etcd-${version}`);
  test(`the model passes the interaction tests of etcd ${version}`, (context) => {
    const files = readdirSync(directory).filter((name) => name.endsWith(".txt"));
    expect(files.length, `${directory} has no .txt files`).toBeGreaterThan(0);
    let completed = 0;
    for (const name of files) {
      const { unsupportedFeature, difference } = runInteractionTest(
        readFileSync(join(directory, name), "utf8"),
        rules,
      );
      expect(difference, name).toBeNull();
      if (unsupportedFeature === null) completed += 1;
      else {
        void context.annotate(`${name} stopped at an unsupported feature: ${unsupportedFeature}`);
        expect(unsupportedFeature, name).toMatch(knownUnsupported);
      }
    }
    void context.annotate(`${completed} of ${files.length} files ran to completion`);
    expect(2 * completed, `only ${completed} files ran to completion`).toBeGreaterThan(
      files.length,
    );
  });
}
