/** Runs each row of the guide's table "How far PreVote goes". */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { test } from "vitest";

import { repositoryRoot } from "../../../support/repository.ts";
import { runQuorate } from "../../cli/in-process.ts";

const guide = readFileSync(join(repositoryRoot, "checker/docs/the-incident.md"), "utf8");
const rows = [...guide.matchAll(/^\| [^|]+ \| `(etcd-[^`]+)` \| (holds|violated) \|$/gm)];

test("the guide has the table", () => assert.ok(rows.length >= 5));

for (const [, args = "", verdict] of rows) {
  test(`EventuallyStableLeader of ${args}: ${verdict}`, async () => {
    const options = ["--property", "EventuallyStableLeader", "--max-seconds", "1h", "--quiet"];
    const words = args
      .split(" ")
      .map((arg) => (arg.includes("/") ? join(repositoryRoot, arg) : arg));
    const { code, out } = await runQuorate("check", ...words, ...options);
    assert.equal(code, verdict === "holds" ? 0 : 1, out);
  });
}
