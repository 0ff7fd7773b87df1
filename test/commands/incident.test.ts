/** The first screen that a user sees: short, computed, and true. */

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";

import { recorded } from "../../checker/commands/incident.ts";
import { readDocument } from "../../traces/formats/validate-document.ts";
import { stored } from "../figures.ts";
import { quorate } from "./in-process.ts";
import { whenDeep } from "../deep.ts";

test("the incident is one screen, with pages that are there", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const { code, out } = await quorate("incident", "--out", folder, "--quiet");
  assert.equal(code, 0);
  const lines = out.trimEnd().split("\n");
  assert.ok(lines.length <= 32, `${lines.length} lines`);
  assert.deepEqual(lines.filter((line) => line.length > 80 && !line.includes(folder)), []);
  assert.match(out, /deposed 3 leaders\s+in 5 s\. Then it lost 3 elections/);
  assert.match(out, /etcd 3\.1\.4 +3\.7 s +no bound +1 in 900\n/);
  assert.match(out, /etcd 3\.4 --pre-vote +2\.4 s +3\.0 s +never\n/);
  const index = readFileSync(join(folder, "index.html"), "utf8");
  const links = [...index.matchAll(/href="([^"]+\.(?:html|json))"/g)].map(([, to = ""]) => to);
  assert.equal(links.length, 7);
  assert.deepEqual(links.filter((to) => !existsSync(join(folder, to))), []);
  for (const name of readdirSync(folder).filter((one) => one.endsWith(".json"))) {
    assert.ok(readDocument("quorate-trace", readFileSync(join(folder, name), "utf8")).ok, name);
  }
});

test("what the incident calls recorded is what the long searches found", () => {
  const late = stored("incident").rows.find(
    ({ variant, network }) => variant === "etcd-3.4+prevote" && network.delay !== "sync",
  );
  assert.equal(recorded.isBounded, late?.eventuallyStableLeader === "holds");
});

test("the long searches find it again", { skip: whenDeep }, async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const { code, out } = await quorate("incident", "--full", "--out", folder, "--quiet");
  assert.equal(code, 0);
  assert.equal(/with messages a tick late\./.test(out.replaceAll(/\s+/g, " ")), recorded.isProved);
  assert.equal(!/no bound with PreVote either\./.test(out.replaceAll(/\s+/g, " ")), recorded.isBounded);
});
