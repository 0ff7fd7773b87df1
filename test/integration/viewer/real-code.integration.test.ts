/** The page of a failure of real code. */

import { afterAll, expect, test } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { renderTestPage } from "#checker/real-code/report/page.tsx";
import { elect, ScriptedRun, scriptFullWindow } from "#test/checker/real-code/scripted-run.ts";
import { searchToy } from "#test/checker/real-code/toy.ts";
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
    expect(await page.innerText(".logs tr:has-text('member 2') .conflict")).toContain("none");
    expect(await page.innerText("[aria-current] .step-number")).toBe("end");
    expect(await page.locator(".drawing [data-icon=violated]").count()).toBe(3);
    await waitForText(page, ".legend", /messages that repeat/);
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

test.for([
  [1280, "AppendEntries"],
  [390, "AE"],
] as const)("long words cover nothing and push nothing away, at %i px", async ([width, label]) => {
  const run = new ScriptedRun();
  const note = `${"x".repeat(60)} ${"y-".repeat(30)}`;
  const append = run.take("propose", 2, { log: [1], commit: 1, note, sends: ["AppendEntries 3"] });
  run.deliver(append, 3, { note, sends: ["AppendEntriesReply 2"] });
  elect(run);
  const html = await renderPage({ ...run.finish(), property: "LeaderCompleteness" });
  await withPage(html, { width }, async ({ page }) => {
    const measure = (selector: string) =>
      page.$$eval(selector, (all) =>
        all.map((each) => each.getBoundingClientRect().toJSON() as DOMRect),
      );
    expect(await page.innerText(".involved-members")).toMatch(/Step 1\s+member 2 commits entry 1/);
    expect(await page.locator(".logs .conflict").count()).toBe(2);
    expect((await measure(".state th:last-child"))[0]!.right).toBeLessThan(width);
    expect((await measure(".head.leading > b"))[0]!.width).toBeGreaterThan(16);

    const labels = await page.locator(".label.message").allTextContents();
    expect(labels).toContain(label);
    // The reply is lost in the step that sends it. Its arrow has a slope, and a label where there is room.
    if (width === 1280) expect(labels.join()).toMatch(/AER|AppendEntriesReply/);
    expect((await measure(".drawing .lost > :first-child"))[0]!.height).toBeGreaterThan(10);
    const obstacles = await measure(".drawing .band, .drawing .tip");
    const covering = (await measure(".label.message")).filter((a) =>
      obstacles.some(
        (b) =>
          Math.min(a.right, b.right) - Math.max(a.left, b.left) > 3 &&
          Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 3,
      ),
    );
    expect(covering).toStrictEqual([]);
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
