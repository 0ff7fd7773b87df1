/** Plays the incident in Chromium. The tests move the page's clock, so none waits for real time. */

import assert from "node:assert/strict";

import type { Page } from "playwright-core";
import { afterEach, test } from "vitest";

import { renderTracePage } from "#checker/playground/page.ts";
import { figure8Trace, incidentTrace } from "#test/checker/playground/traces.ts";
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

test("playing the incident shows lost elections resetting the voters' timers", async () => {
  await withIncident("#step=70", async (page) => {
    const frames: string[] = [];
    await page.keyboard.press("Space");
    while ((await page.innerText(".play")) === "Pause") {
      frames.push((await page.locator(".head").allInnerTexts()).join(" | ").replaceAll("\n", " "));
      assert.equal(await page.evaluate("document.getAnimations().length"), 0);
      await showNextFrame(page);
    }
    const film = frames.join("\n");
    assert.match(film, /mn-0 153 \d of \S+ lease \d left \| mn-1 155 0 of 5–9 votes ·✓·/);
    assert.match(film, /mn-0 156 2 of 5–9[^]*mn-0 156 5 of 6–9[^]*mn-0 156 8 of 9/);
    for (const term of [156, 157, 158])
      assert.match(film, new RegExp(`mn-0 ${term} 0 of 5–9 reset from.*✗.*sn-2 .* reset from`));
    assert.equal(await readSelectedStep(page), incidentTrace.steps.length);
    await assertInView(page, "[aria-current] .description");

    await page.emulateMedia({ reducedMotion: "no-preference" });
    await page.keyboard.press("Space");
    await showNextFrame(page);
    assert.ok((await readShownStep(page)) > incidentTrace.steps.length);
    assert.match(await page.innerText("h1"), /^What if/);
    assert.notEqual(
      await page.$eval(".elapsed", (bar) => getComputedStyle(bar).transitionDuration),
      "0s",
    );
  });
});

test("the first Play on a counterexample plays it from the start to its violation", async () => {
  await withPage(await renderTracePage(figure8Trace), {}, async ({ page }) => {
    await stopClock(page);
    assert.equal(await readShownStep(page), figure8Trace.steps.length);
    await pressButton(page, "Play");
    assert.equal(await readShownStep(page), 0);
    while ((await page.innerText(".play")) === "Pause") await showNextFrame(page);
    assert.equal(await readShownStep(page), figure8Trace.steps.length);
    assert.match(await page.innerText("h1"), /^Counterexample/);
  });
});

test("a pause keeps its step within a row, and so does a step that is typed", async () => {
  await withIncident("#step=117", async (page) => {
    assert.equal(await readShownStep(page), 117);
    await pressButton(page, "Play");
    await showNextFrame(page);
    // The button has the focus, and must not be pressed twice.
    await page.keyboard.press("Space");
    await showNextFrame(page);
    assert.deepEqual([await readShownStep(page), await readSelectedStep(page)], [118, 118]);
    await page.keyboard.press("P");
    await branchAfter(page, 120);
    await showNextFrame(page);
    assert.deepEqual([await page.innerText(".play"), await readShownStep(page)], ["Play", 120]);
  });
});
