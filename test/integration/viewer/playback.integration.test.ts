/** Plays the incident in Chromium. The tests move the page's clock, so none waits for real time. */

import type { Page } from "playwright-core";
import { afterEach, expect } from "vitest";

import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { figure8Trace, incidentTrace } from "#test/checker/model-check/playground/traces.ts";
import { extendedTest } from "#test/support/suite.ts";
import { assertInView, withPage } from "./assertions.ts";
import {
  branchAfter,
  closeBrowser,
  pressButton,
  readSelectedStep,
  readShownStep,
  stopClock,
} from "./browser.ts";

// All pages of a browser share the stopped clock.
afterEach(closeBrowser);

const withIncident = async (hash: string, act: (page: Page) => Promise<void>) =>
  withPage(await renderTracePage(incidentTrace), { hash }, async ({ page }) => {
    await stopClock(page);
    await act(page);
  });

/** A jump of the clock fires the one pending timer. */
const showNextFrame = (page: Page) => page.clock.fastForward(10_000);

extendedTest("playing the incident shows lost elections resetting the voters' timers", async () => {
  await withIncident("#step=70", async (page) => {
    const frames: string[] = [];
    await page.keyboard.press("Space");
    while ((await page.innerText(".play")) === "Pause") {
      frames.push((await page.locator(".head").allInnerTexts()).join(" | ").replaceAll("\n", " "));
      expect(await page.evaluate("document.getAnimations().length")).toBe(0);
      await showNextFrame(page);
    }
    const film = frames.join("\n");
    expect(film).toMatch(/mn-0 153 \d of \S+ lease \d left \| mn-1 155 0 of 5–9 votes ·✓·/);
    expect(film).toMatch(/mn-0 156 2 of 5–9[^]*mn-0 156 5 of 6–9[^]*mn-0 156 8 of 9/);
    for (const term of [156, 157, 158])
      expect(film).toMatch(new RegExp(`mn-0 ${term} 0 of 5–9 reset from.*✗.*sn-2 .* reset from`));
    expect(await readSelectedStep(page)).toBe(incidentTrace.steps.length);
    await assertInView(page, "[aria-current] .description");

    await page.emulateMedia({ reducedMotion: "no-preference" });
    await page.keyboard.press("Space");
    await showNextFrame(page);
    expect(await readShownStep(page)).toBeGreaterThan(incidentTrace.steps.length);
    expect(await page.innerText("h1")).toMatch(/^What if/);
    expect(
      await page.$eval(".elapsed", (bar) => getComputedStyle(bar).transitionDuration),
    ).not.toBe("0s");
  });
});

extendedTest(
  "the first Play on a counterexample plays it from the start to its violation",
  async () => {
    await withPage(await renderTracePage(figure8Trace), {}, async ({ page }) => {
      await stopClock(page);
      expect(await readShownStep(page)).toBe(figure8Trace.steps.length);
      await pressButton(page, "Play");
      expect(await readShownStep(page)).toBe(0);
      while ((await page.innerText(".play")) === "Pause") await showNextFrame(page);
      expect(await readShownStep(page)).toBe(figure8Trace.steps.length);
      expect(await page.innerText("h1")).toMatch(/^Counterexample/);
    });
  },
);

extendedTest("a pause keeps its step within a row, and so does a step that is typed", async () => {
  await withIncident("#step=117", async (page) => {
    expect(await readShownStep(page)).toBe(117);
    await pressButton(page, "Play");
    await showNextFrame(page);
    // The button has the focus, and must not be pressed twice.
    await page.keyboard.press("Space");
    await showNextFrame(page);
    expect([await readShownStep(page), await readSelectedStep(page)]).toStrictEqual([118, 118]);
    await page.keyboard.press("P");
    await branchAfter(page, 120);
    await showNextFrame(page);
    expect([await page.innerText(".play"), await readShownStep(page)]).toStrictEqual(["Play", 120]);
  });
});
