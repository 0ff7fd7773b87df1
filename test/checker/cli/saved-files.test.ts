/** Tests the commands on histories and JSON files as people save them, and on the folders of Jepsen. */

import { mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { readExample } from "#test/checker/model-check/check/report/rows.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { skipOnWindows } from "#test/support/windows.ts";
import { runQuorate } from "./in-process.ts";

/** Saves files in a new directory, and returns it. */
function save(context: TestContext, files: Record<string, string | Buffer>): string {
  const directory = createTempDirectory(context);
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
  return directory;
}

const toUtf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le");

/** Each event is given as its process, type, function and value. */
const toEdn = (...events: string[]) =>
  events
    .map((event) =>
      event.replace(/^(\S+) (\S+) (\S+) (.*)$/, "{:process $1, :type :$2, :f :$3, :value $4}\n"),
    )
    .join("");

const write = ["0 invoke write 1", "0 ok write 1"];
const staleRead = toEdn(...write, "1 invoke read nil", "1 ok read 2");
const rows = [
  "0\t:invoke\t:write\t1",
  "0\t:ok\t:write\t1",
  "1\t:invoke\t:read\tnil",
  "1\t:ok\t:read\t2",
];

test.for([
  ["in UTF-16", toUtf16(staleRead), 4],
  ["with a title", `Run 12: partitions (again)\n\n${staleRead}`, 6],
  ["with a heading", `# Run 12\r\n${staleRead.replaceAll("\n", "\r\n")}`, 5],
  ["as text with a title", `Run 12\n${rows.join("\n")}`, 5],
  [
    "with colors",
    rows
      .map((row) => `\u001b[32mINFO\u001b[m \u001b[36mjepsen.util\u001b[m - ${row}\u001b[m`)
      .join("\n"),
    4,
  ],
] as const)("checks a history %s", async ([, content, line], context) => {
  const { code, out } = await runQuorate("validate", join(save(context, { h: content }), "h"));
  expect(code).toBe(1);
  expect(out).toMatch(
    new RegExp(`not linearizable: 2 operations.*completed\\son\\sline\\s${line}\\.`, "s"),
  );
});

test("the folder of a run gives the verdict of its one history", async (context) => {
  const run = save(context, {
    "history.edn": toEdn(
      "0 invoke write [0 1]",
      "0 ok write [0 1]",
      "0 invoke read [1 nil]",
      "0 fail read [1 nil]",
    ),
    "results.edn": `{:stats {}\n :op ${toEdn("0 ok write 1")}}`,
    "independent/0/history.edn": toEdn(...write),
    "independent/1/history.edn": toEdn("0 invoke read nil", "0 fail read nil"),
    "node-logs/n1.log": "1 became leader in term 1\n".repeat(3),
  });
  for (const flags of [[], ["--independent"]]) {
    const { code, out } = await runQuorate("validate", run, ...flags);
    expect([code, out.match(/ is linearizable/g)?.length]).toEqual([0, 1]);
  }
  expect((await runQuorate("validate", join(run, "independent"))).out).toContain("2 histories");
});

test.for([
  [
    "a process without a number is no client",
    [...write, ':clock info write "skew"'],
    0,
    /1 operation, 1 nemesis event/,
  ],
  [
    "such a process is named if it invokes",
    [...write, ":setup invoke write 2"],
    0,
    /"setup" has no number/,
  ],
  [
    "a history needs a client",
    ['"a" invoke write 1', '"a" ok write 1'],
    2,
    /:1: process: expected a number/,
  ],
  [
    "a bank is refused",
    ["0 invoke read nil", "0 ok read {0 5}", "0 invoke transfer {:from 0}"],
    2,
    /:3: .* the bank workload/,
  ],
  [
    "a bank without transfers is refused",
    ["0 invoke read nil", "0 ok read {0 5, 1 5}"],
    2,
    /:2: .* bank or set workload/,
  ],
  [
    "a register may hold maps",
    ["0 invoke write {0 5}", "0 ok write {0 5}", "0 invoke read nil", "0 ok read {0 6}"],
    1,
    /not linearizable/,
  ],
  [
    "a register may return garbage",
    [...write, "0 invoke read nil", "0 ok read 1", "0 invoke read nil", "0 ok read [1]"],
    1,
    /not linearizable/,
  ],
] as const)("%s", async ([, events, expectedCode, message], context) => {
  const { code, out, err } = await runQuorate(
    "validate",
    save(context, { "history.edn": toEdn(...events) }),
  );
  expect(code).toBe(expectedCode);
  expect(out + err).toMatch(message);
});

test("reads JSON in UTF-16, and with its extension in capitals", async (context) => {
  const directory = save(context, {
    "mine.JSON": toUtf16('{"extends": "etcd-3.6", "rules": {"preVote": false}}'),
    "trace.json": toUtf16(JSON.stringify(readExample("prevote"))),
  });
  expect(resolveVariant(join(directory, "mine.JSON"))).toMatchObject({
    rules: { preVote: false },
  });
  expect((await runQuorate("replay", directory)).code).toBe(0);
});

test("a comment above a trace is an error in its first line", async (context) => {
  const directory = save(context, {
    "trace.json": `// mine\n${JSON.stringify(readExample("incident"))}`,
  });
  expect((await runQuorate("replay", directory)).err).toMatch(
    /line 1, column 1: JSON has no comments/,
  );
});

test("a file beyond the limit is refused", async (context) => {
  skipOnWindows(context, "the file would not be sparse on Windows");
  const directory = save(context, { "trace.json": "" });
  truncateSync(join(directory, "trace.json"), 600e6);
  const { code, err } = await runQuorate("replay", directory);
  expect(code).toBe(2);
  expect(err).toMatch(/trace\.json: this file exceeds the fixed limit of 256 MiB\.\n$/);
});

test("a module beyond the limit is refused", async (context) => {
  const directory = save(context, { "large.mjs": "// padding\n".repeat(100_000) });
  const { code, err } = await runQuorate("check", join(directory, "large.mjs"), "--no-out");
  expect(code).toBe(2);
  expect(err).toMatch(/large\.mjs: this file exceeds the fixed limit of 1 MiB/);
});
