/**
 * Runs the interaction tests of etcd's Raft library 3.7 on the model. To add other versions, set
 * QUORATE_RAFT_TESTDATA to a comma-separated list such as `3.6:/path/to/raft/testdata`.
 */

import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { fetchLibrary } from "./libraries.ts";
import {
  etcd3_4RaftRules,
  etcd3_5RaftRules,
  etcd3_6RaftRules,
  etcd3_7RaftRules,
} from "#model/cluster/variants.ts";
import { runInteractionTest } from "#test/conformance/interaction.ts";

const versions = {
  "3.4": etcd3_4RaftRules,
  "3.5": etcd3_5RaftRules,
  "3.6": etcd3_6RaftRules,
  "3.7": etcd3_7RaftRules,
} as const;

const extraTestdata = (process.env["QUORATE_RAFT_TESTDATA"] ?? "")
  .split(",")
  .filter((entry) => entry !== "");

/** The features that the model is known not to support. */
const knownUnsupported = /^the option (async-storage-writes|max-committed-size-per-ready) /;

const isVersion = (name = ""): name is keyof typeof versions => name in versions;

for (const entry of [`3.7:${fetchLibrary("3.7.0")}/testdata`, ...extraTestdata]) {
  const [version, directory = ""] = entry.split(":");
  if (!isVersion(version))
    throw new Error(
      `QUORATE_RAFT_TESTDATA: ${entry} does not begin with a version from 3.4: to 3.7:`,
    );
  test(`the model passes the interaction tests of etcd ${version}`, (context) => {
    const files = readdirSync(directory).filter((name) => name.endsWith(".txt"));
    expect(files.length, `${directory} has no .txt files`).toBeGreaterThan(0);
    let completed = 0;
    for (const name of files) {
      const { unsupportedFeature, difference } = runInteractionTest(
        readFileSync(join(directory, name), "utf8"),
        versions[version],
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
