/** Tests what the page of a check shows. files.test.ts tests how it is saved. */

import { expect, test } from "vitest";

import { renderResultPage } from "#checker/model-check/check/report/page.tsx";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import { buildTrace } from "#test/support/findings.ts";
import type { Trace } from "#traces/format/documents.ts";
import {
  buildRow,
  compare,
  livelock,
  mine,
  moveTo,
  safe,
  sampled,
  simulated,
  stable,
  undecided,
  withPicture,
} from "./rows.ts";

const render = (rows: readonly Row[], pages = new Map<Trace, string>()) =>
  renderResultPage(rows, pages);

/** Returns the text of each element with a tag. */
const listTexts = (html: string, tag: string): string[] =>
  [...html.matchAll(new RegExp(`<${tag}\\b.*?</${tag}>`, "gs"))].map(([element]) =>
    element.replaceAll(/<[^>]*>/g, "").replaceAll(/\s/g, " "),
  );

test("one check has its answer and a line for each search, but no empty table", async () => {
  const html = await render([buildRow(mine, [sampled, moveTo("anyNetwork", sampled)])]);
  for (const tag of ["title", "h1"])
    expect(listTexts(html, tag)).toEqual(["PASS · mine: no violation found."]);
  expect(listTexts(html, "dd")).toEqual([
    "none found · in 50,000 steps that avoid some known bugs",
    "not proved · it is incomplete",
  ]);
  expect(html).not.toMatch(/<table|This was one scenario/);
});

test("a comparison has its finding, and the remarks and details of every row", async () => {
  const own = { ...safe, notes: ["a trifle"], assumes: ["it is pure"] };
  const options = { scenario: "rejoin" };
  const html = await render(
    compare(buildRow("etcd-3.4", [safe], options), buildRow(mine, [own], options)),
  );
  expect(listTexts(html, "h1")).toEqual(["In the scenario rejoin, every row passes."]);
  expect(listTexts(html, "p")).toEqual([
    expect.stringMatching(/^Every interleaving of rejoin/),
    expect.stringMatching(/^In rejoin, a follower/),
    "mine is a module that extends etcd-3.4.",
    "mine: a trifle.",
    expect.stringMatching(/^This was one scenario\. .* on the file of mine/),
    "* Assumes that it is pure. That was tested on a sample of steps, which can miss a rare value.",
    "etcd-3.4 in the scenario rejoin",
    "mine in the scenario rejoin",
  ]);
  expect(html).not.toContain("<dl");
});

test("a cell has its column's title and its verdict's color, and an estimate has a curve", async () => {
  const html = await render(
    compare(buildRow("etcd-3.4", [safe, simulated(1000)]), buildRow(mine, [undecided("NoPanic")])),
  );
  expect(listTexts(html, "th")).toEqual([
    "Variant",
    "Safety",
    expect.stringMatching(/^Recovery Time.*mean \/ 99%$/),
    "etcd-3.4",
    "mine",
  ]);
  expect(html.match(/<td.*?<\/td>/g)).toEqual([
    '<td data-title="Safety" class="pass">holds</td>',
    '<td data-title="RecoveryTime (mean / 99%)">1.0 s / 2.0 s</td>',
    '<td data-title="Safety" class="unknown">unknown</td>',
    '<td data-title="RecoveryTime (mean / 99%)">-</td>',
  ]);
  expect(html).toMatch(/<section class="recovery">.*etcd-3\.4.*A curve ends/s);
});

const loop = buildTrace("EventuallyStableLeader");

test.for<[string, boolean, Result]>([
  ["no loop, if a leader is stable", true, withPicture(stable)],
  ["no loop, despite a livelock", false, withPicture(livelock)],
  ["no loop, if that is undecided", false, withPicture(undecided("EventuallyStableLeader"))],
  ["a loop, although a leader is stable", false, withPicture(stable, loop)],
])("a picture with %s, is drawn: %s", async ([, isDrawn, result]) => {
  const html = await render([buildRow(mine, [safe, result])]);
  expect(html.includes("<figure")).toBe(isDrawn);
});

test("a picture has its row's label, and each loop links to its own page", async () => {
  const pages = new Map([
    [loop, "a.html"],
    [{ ...loop }, "b.html"],
  ]);
  const row = buildRow(mine, [withPicture(livelock, ...pages.keys())]);
  const html = await render([{ ...row, request: { ...row.request, label: "larger" } }], pages);
  expect(listTexts(html, "h3").join()).toContain("larger");
  expect(html.match(/(?<=<a href=")[^"]*/g)).toEqual(["a.html", "b.html"]);
  expect(html).not.toMatch(/\bmine\b/);
});
