/** Compares the output of `quorate incident` with the README and with the example traces. */

import assert from "node:assert/strict";
import { writeFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { test } from "vitest";

import { parseTrace } from "../../../checker/api.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import { repositoryRoot } from "../../support/repository.ts";
import { runQuorate } from "./in-process.ts";
import { examples, exampleFiles } from "./incident.support.ts";

test("quorate incident prints the results shown in the README and regenerates the example traces", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  const { code, out } = await runQuorate("incident", "--out", directory, "--quiet");
  assert.equal(code, 0);
  const lines = out.trimEnd().split("\n");
  assert.ok(lines.at(-1)!.startsWith(`Open ${join(directory, "index.html")} `));
  assert.ok(lines.length <= 43, `${lines.length} lines`);
  assert.deepEqual(
    lines.filter(
      (line) =>
        line.length > 80 && !line.includes(directory) && !line.includes(" --scenario partition "),
    ),
    [],
  );
  assert.match(
    out.replaceAll(/\s+/g, " "),
    /made 3 leaders step down.*lost 3 elections.*all 125 .*causes no election.*To verify that: .*--scenario partition/,
  );

  const readme = readFileSync(join(repositoryRoot, "README.md"), "utf8").replaceAll(/ +/g, " ");
  const unwrapped = out.replace(/(worst case)(.*)\n +(if no vote splits)/, "$1 $3$2");
  const rows = unwrapped
    .split("\n")
    .filter((line) =>
      /^ +(Safety|Liveness|with five|with one|with delayed|Election|Recovery|99th|99\.9th)/.test(
        line,
      ),
    );
  assert.equal(rows.length, 9);
  const cells = rows.map((row) => row.trim().split(/ {2,}/).slice(1).join(" | "));
  // The README gives the three harder cases of liveness in a sentence, and omits the last row.
  assert.deepEqual(cells.splice(2, 3), [cells[1], cells[1], cells[1]]);
  assert.equal(cells.pop(), "13 s | 11 s | 4 s");
  const quoted = [...readme.matchAll(/^\| [^|]+ \| (.*) \|$/gm)].map(([, row]) => row);
  assert.deepEqual(quoted.slice(2), cells);

  const index = readFileSync(join(directory, "index.html"), "utf8");
  const links = [...index.matchAll(/href="([^"]+\.(?:html|json))"/g)].map(
    ([, target = ""]) => target,
  );
  assert.equal(new Set(links).size, 7);
  assert.deepEqual(
    links.filter((target) => !existsSync(join(directory, target))),
    [],
  );

  for (const file of exampleFiles) {
    const saved = parseTrace(readFileSync(join(directory, file), "utf8"));
    const text = serializeQuorateDocument(saved, examples);
    if (process.env["UPDATE"] === "1") writeFileSync(join(examples, file), text);
    const isCurrent = readFileSync(join(examples, file), "utf8") === text;
    assert.ok(isCurrent, `${file} has changed: run this test with UPDATE=1 and review the diff`);
  }
});
