/** Compares the output of `quorate incident` with the README and with the example traces. */

import assert from "node:assert/strict";
import { writeFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { test } from "vitest";

import { parseTrace } from "../../../checker/api.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";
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
  assert.ok(lines.at(-1)!.endsWith(` Open ${join(directory, "index.html")}`));
  assert.ok(lines.length <= 43, `${lines.length} lines`);
  assert.deepEqual(
    lines.filter((line) => line.length > 80 && !line.includes(directory)),
    [],
  );
  assert.match(
    out.replaceAll(/\s+/g, " "),
    /made sn-2 and mn-0 step down 3 times.*lost 3 elections.*counterexample .*all 125 .*takes 9 election rounds.*exhaustive.*interleaving.*causes no election.*To verify that: .*--scenario partition/,
  );

  assert.match(out, /States explored( +all [\d,]+){3}\n/);

  const readme = readFileSync(join(repositoryRoot, "README.md"), "utf8").replaceAll(/ +/g, " ");
  const unwrapped = out.replace(/(worst case)(.*)\n +(if no vote splits)/, "$1 $3$2");
  const rows = unwrapped
    .split("\n")
    .filter((line) =>
      /^ +(Safety|Liveness|with five|with one|with delayed|Election|Sampled|99th)/.test(line),
    );
  assert.equal(rows.length, 8);
  const cells = rows.map((row) =>
    row.trim().replaceAll(" (proved)", "").split(/ {2,}/).slice(1).join(" | "),
  );
  // The README gives the three harder cases of liveness in a sentence, and omits the last percentile.
  assert.deepEqual(cells.splice(2, 3), [cells[1], cells[1], cells[1]]);
  assert.match(cells.at(-1)!, /13 s \| .* 11 s \| .* 4 s$/);
  cells.push(cells.pop()!.replaceAll(/ \/ \S+ s/g, ""));
  const quoted = [...readme.matchAll(/^\| [^|]+ \| (.*) \|$/gm)].map(([, row]) => row);
  assert.deepEqual(quoted.slice(2), cells);

  for (const [claim, evidence] of [
    ["no stable leader for 13 seconds", /no stable leader for 13 s/],
    ["a stale log and a higher term", /a higher term \(152 > 151\) and a stale log/],
    ["etcd ignores campaigns", /lease made mn-0 and sn-2 ignore/],
    ["nine campaigns", /in round 9\./],
    ["about 1 in 1,000", /13 s or more is 1 in 1,000/],
  ] as const) {
    assert.ok(readme.includes(claim), claim);
    assert.match(out.replaceAll(/\s+/g, " "), evidence);
  }

  const index = readFileSync(join(directory, "index.html"), "utf8");
  const links = [...index.matchAll(/href="([^"]+\.(?:html|json))"/g)].map(
    ([, target = ""]) => target,
  );
  assert.equal(new Set(links).size, 7);
  assert.match(index, /"incident.html">Open the counterexample<.*"livelock.html">see the livelock/);
  assert.doesNotMatch(index, /More traces/);
  for (const { name } of safetyProperties) assert.ok(index.includes(`<dt>${name}</dt><dd>`), name);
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
