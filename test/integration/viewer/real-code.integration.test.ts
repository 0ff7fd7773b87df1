/** The page of a failure of real code. */

import { afterAll, expect, test } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { renderRunPage, renderTestPage } from "#checker/real-code/report/page.tsx";
import {
  elect,
  ScriptedRun,
  scriptFullWindow,
  scriptLeaderless,
} from "#test/checker/real-code/scripted-run.ts";
import { searchToy } from "#test/checker/real-code/toy.ts";
import { assertAccessible, assertInView, withPage } from "./assertions.ts";
import { closeBrowser, pressKeys, readSelectedStep, waitForText } from "./browser.ts";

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
] as const)("a stuck cluster opens with its diagnosis, at %i × %i", async ([width, height]) => {
  await withPage(await renderPage(scriptFullWindow()), { width, height }, async ({ page }) => {
    const diagnosis = page.locator(".involved-members");
    expect(await diagnosis.innerText()).toMatch(
      /n2 still lacks the leader's entry at index 9[^]*Faults that led there[^]*n2's 8 Stored messages to n1 are lost/,
    );
    expect((await diagnosis.boundingBox())!.y).toBeLessThan(height / 2);
    expect(await page.innerText("[aria-current]")).toContain("Stored messages to n1 are lost");
    await assertInView(page, "[aria-current] .description");

    await page.keyboard.press("End");
    expect(await page.innerText(".logs tr:has-text('n2') .conflict")).toContain("none");
    expect(await page.innerText("[aria-current] .step-number")).toBe("end");
    expect(await page.locator(".drawing [data-icon=violated]").count()).toBe(3);
    await waitForText(page, ".legend", /messages that repeat/);
    expect(await page.locator(".drawing .arrow.lost").count()).toBe(9);
    expect(await page.getAttribute("header a", "href")).toBe("EventuallyRecovers.json");
    expect(await page.innerText(".panel")).toMatch(/Seed 7, quorate \d/);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);

    await page.keyboard.press("Home");
    await pressKeys(page, "jj");
    await waitForText(page, "[aria-current]", /Event 3.*8 Stored messages to n1 are lost/);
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
    expect(await page.innerText(".involved-members")).toMatch(/Step 1\s+n2 commits entry 1/);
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
    expect(await page.innerText(".adapter-note")).toContain(markup);
    expect(await page.locator("img").count()).toBe(0);
  });
});

/** n1 acknowledges v4, and three steps later n2 applies another value in its place. */
function scriptLostWrite(): SavedRun {
  const run = new ScriptedRun();
  run.take("propose", 1, { applied: [4], acked: [4] }, 4);
  elect(run);
  run.take("propose", 2, { applied: [6] }, 6);
  return run.finish();
}

test("the explanation and the focus stay while its links are followed, and Back returns", async () => {
  await withPage(await renderRunPage(scriptLostWrite()), {}, async ({ page }) => {
    expect(await page.innerText(".row:has(.cited)")).toContain("acknowledges v4");
    await page.getByRole("link", { name: "Step 1", exact: true }).press("Enter");
    await waitForText(page, "[aria-current]", /acknowledges v4/);
    expect(await page.innerText(".involved-members :focus")).toBe("Step 1");

    await page.goBack();
    await waitForText(page, "[aria-current]", /applies v6/);
  });
});

test("the chooser keeps the focus, and the title, the address and the view name one failure", async () => {
  const runs = [
    scriptLostWrite(),
    scriptFullWindow(),
    { ...scriptLostWrite(), property: "NoPanic" as const },
  ];
  await withPage(await renderPage(...runs), {}, async ({ page }) => {
    async function assertShown(property: string, query: string): Promise<void> {
      await waitForText(page, "h1", new RegExp(property));
      expect(await page.title()).toContain(property);
      expect(new URL(page.url()).search).toBe(query);
    }
    await page.getByLabel("Failure").focus();
    await page.keyboard.press("ArrowDown");
    await assertShown("EventuallyRecovers", "?failure=2");
    await page.keyboard.press("ArrowDown");
    await assertShown("NoPanic", "?failure=3");

    await page.goBack();
    await assertShown("EventuallyRecovers", "?failure=2");
    await page.goBack();
    await assertShown("StateMachineSafety", "");
  });
});

test("arrow keys scroll the focused panel, and do not change the step", async () => {
  await withPage(await renderRunPage(scriptLeaderless()), { height: 600 }, async ({ page }) => {
    const row = await page.innerText("[aria-current]");
    await page.locator(".panel").press("ArrowDown");
    await page.waitForFunction(() => document.querySelector(".panel")!.scrollTop > 0);
    expect(await page.innerText("[aria-current]")).toBe(row);
    expect(await page.innerText(".panel")).not.toMatch(/Other fields|\{"/);
  });
});

test("a cluster without a leader opens at its faults, and says who lacks what", async () => {
  await withPage(await renderRunPage(scriptLeaderless()), {}, async ({ page }) => {
    expect(await page.innerText(".involved-members")).toMatch(
      /n3 is a candidate in term 102, lacks n1's entry at index 1[^]*n5 is down[^]*n1 restarts/,
    );
    expect(await page.innerText("[aria-current]")).toContain("n1 restarts");
    expect(await page.locator(".drawing .arrow").count()).toBeLessThan(20);
  });
});

test.for([
  [360, 740],
  [740, 360],
] as const)("five members are readable on a phone of %i × %i", async ([width, height]) => {
  await withPage(await renderRunPage(scriptLeaderless()), { width, height }, async ({ page }) => {
    const measure = async (selector: string) =>
      (await page.locator(selector).first().boundingBox())!;
    expect((await measure(".row > a")).width).toBeGreaterThan(200);
    expect(
      (await measure(".timeline")).height - (await measure(".lane-heads")).height,
    ).toBeGreaterThan(240);
    expect((await measure(".adapter-note")).height, "the note fits into two lines").toBeLessThan(
      45,
    );
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);

    await page.keyboard.press("End");
    await waitForText(page, ".legend", /VR: VoteRequest or VoteReply/);
  });
});

// The fake clock applies to every later page of the browser, so this test comes last.
test("a repetition is played as one frame", async () => {
  await withPage(await renderRunPage(scriptLeaderless()), { hasMotion: true }, async ({ page }) => {
    await pressKeys(page, "P");
    for (let frame = 0; frame < 10; frame += 1) await page.clock.runFor(700);
    expect(await page.innerText(".play")).toBe("Play");
    expect(await readSelectedStep(page)).toBeGreaterThan(300);
  });
});
