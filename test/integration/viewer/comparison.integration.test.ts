/** Opens the page of a comparison in a browser. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { once } from "es-toolkit";
import { afterAll, expect } from "vitest";

import { runQuorate } from "#test/checker/cli/in-process.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { assertAccessible, withPage } from "./assertions.ts";
import { closeBrowser } from "./browser.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
afterAll(closeBrowser);
afterAll(() => rmSync(directory, { recursive: true }));

const read = (name: string, from = directory) => readFileSync(join(from, name), "utf8");

const compare = once(async () => {
  await runQuorate("compare", "etcd-3.1.4", "etcd-3.4", "etcd-3.4+prevote", "--out", directory);
  return read("index.html");
});

extendedTest("the page shows each row's loops, and each links to a counterexample", async () => {
  await withPage(await compare(), {}, async ({ page }) => {
    const captions = await page.locator(".state-spaces figcaption").allTextContents();
    expect(captions.map((text) => text.match(/Loop \d|No loop/g))).toEqual([
      ["Loop 1", "Loop 2"],
      ["Loop 2"],
      ["No loop"],
    ]);
    expect(await page.locator("td.fail a").count()).toBeGreaterThanOrEqual(2);
    for (const link of await page.locator("td.fail a, .state-spaces a").all()) {
      const name = decodeURIComponent((await link.getAttribute("href"))!);
      expect(read(name)).toMatch(/^<!doctype html>.*In the cycle of steps [^<]* repeats? forever/s);
    }
  });
});

extendedTest("a cell opens a page whose title has the cell's property", async () => {
  await withPage(await compare(), {}, async ({ page }) => {
    const links = await page.$$eval("td.fail a", (all) =>
      all.map((link) => [link.closest("td")!.dataset["title"]!, link.getAttribute("href")!]),
    );
    expect(links.map(([property]) => property)).toContain("EventuallyCommitted");
    for (const [property, name] of links)
      expect(/<title>.*?<\/title>/.exec(read(name!))![0]).toContain(property);
  });
});

extendedTest.for([
  [1366, "light"],
  [1366, "dark"],
  [360, "light"],
] as const)(
  "the page is legible at %i px in the %s theme, and needs no color",
  async ([width, scheme]) => {
    await withPage(await compare(), { width, scheme }, async ({ page }) => {
      await assertAccessible(page, scheme);
      const overflowing = await page.$$eval("html, td, th, .table-scroll", (all) =>
        all
          .filter((box) => box.scrollWidth > box.clientWidth)
          .map((box) => box.textContent.slice(0, 40)),
      );
      expect(overflowing).toEqual([]);
      const illegible = await page.$$eval("svg text", (all) =>
        all
          .filter((text) => {
            const { left, right, top, bottom, height } = text.getBoundingClientRect();
            const others = all
              .filter((other) => other !== text)
              .map((other) => other.getBoundingClientRect());
            const overlaps = others.some(
              (box) =>
                box.left < right &&
                left < box.right &&
                box.top < bottom - 2 &&
                top < box.bottom - 2,
            );
            return overlaps || height < 10 || left < 0 || right > innerWidth;
          })
          .map((text) => text.textContent),
      );
      expect(illegible).toEqual([]);
      const countStyles = (selector: string) =>
        page.$$eval(
          selector,
          (all) =>
            new Set(
              all
                .map((line) => getComputedStyle(line))
                .map((style) => style.strokeDasharray + style.strokeWidth),
            ).size,
        );
      expect([await countStyles("polyline"), await countStyles(".transition path")]).toEqual([
        3, 2,
      ]);
    });
  },
);

extendedTest(
  "a row that only a proof decides is named as not drawn, and its name is not markup",
  async (context) => {
    const out = createTempDirectory(context);
    const file = join(out, "own.json");
    writeFileSync(file, JSON.stringify({ name: "<u>own", extends: "etcd-3.6" }));
    await runQuorate(
      "check",
      "etcd-3.4",
      file,
      "--scenario",
      "rejoin",
      "--property",
      "EventuallyStableLeader",
      "--out",
      out,
    );
    await withPage(read("index.html", out), {}, async ({ page }) => {
      expect(await page.innerText(".state-spaces")).toContain("Not drawn: <u>own.");
      expect(await page.locator("u").count()).toBe(0);
    });
  },
);
