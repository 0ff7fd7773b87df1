/** The page of a failure of real code. */

import { afterAll, expect, test } from "vitest";

import type { SavedRun } from "#checker/adapters/failures/saved-run.ts";
import { renderTestPage } from "#checker/adapters/report/page.tsx";
import { ScriptedRun, scriptFullWindow } from "#test/checker/adapters/scripted-run.ts";
import { searchToy } from "#test/checker/adapters/toy.ts";
import { assertAccessible, assertInView, withPage } from "./assertions.ts";
import { closeBrowser, pressKeys, waitForText } from "./browser.ts";

afterAll(closeBrowser);

async function renderPage(...runs: SavedRun[]): Promise<string> {
  const failures = runs.map(({ property, reason, replays, steps }) => ({
    ...{ property, reason, replays, verdict: "violated" as const },
    ...{ runs: 1, foundAfter: 1, steps: steps.length, file: `out/${property}.json` },
  }));
  const report = await searchToy("--steps 100 --seed 7");
  return renderTestPage({ ...report, answer: "fail", failures }, runs);
}

test.for([
  [1280, 800],
  [390, 720],
] as const)("a stuck cluster opens at what is missing, at %i × %i", async ([width, height]) => {
  await withPage(await renderPage(scriptFullWindow()), { width, height }, async ({ page }) => {
    expect(await page.innerText("[aria-current]")).toContain("member 2 still lacks entry 9");
    await assertInView(page, "[aria-current] .description");
    expect(await page.innerText(".logs .conflict")).toContain("none");
    expect(await page.locator(".drawing .arrow.lost").count()).toBe(9);
    expect(await page.getAttribute("header a", "href")).toBe("EventuallyRecovers.json");
    expect(await page.innerText(".panel")).toMatch(/Seed 7, quorate \d/);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);

    await page.keyboard.press("Home");
    await pressKeys(page, "jj");
    await waitForText(page, "[aria-current]", /Event 3.*its 8 Stored to 1 are lost/);
    await waitForText(page, ".legend", /lost/);
    await assertAccessible(page);
  });
});

test("a page has each failure, a link keeps the choice, and an adapter's text stays text", async () => {
  const markup = "<img/src=x>";
  const run = new ScriptedRun();
  run.deliver(run.take("timeout", 1, { sends: [`${markup} 2`] }), 2, { note: markup });
  const atStart = { ...new ScriptedRun().finish(), property: "NoPanic" as const, start: [] };
  await withPage(await renderPage(atStart, run.finish()), {}, async ({ page }) => {
    expect(await page.innerText("h1")).toContain("NoPanic");
    await page.getByLabel("Failure").selectOption("1");
    await page.reload();
    await page.waitForSelector("html[data-ready]");
    expect(await page.innerText("h1")).toContain("StateMachineSafety");
    expect(await page.innerText(".rows")).toContain(markup);
    expect(await page.innerText(".state")).toContain(markup);
    expect(await page.locator("img").count()).toBe(0);
  });
});
