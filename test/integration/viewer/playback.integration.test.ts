/** Plays the incident in Chromium. The tests move the page's clock, so none waits for real time. */

import assert from "node:assert/strict";

import type { Page } from "playwright-core";
import { afterEach, test } from "vitest";

import { renderTracePage } from "../../../checker/apps/playground/page.ts";
import { incidentTrace } from "../../checker/apps/playground/traces.ts";
import { assertInView, withPage } from "./assertions.ts";
import { closeBrowser, pressButton, readSelectedStep } from "./browser.ts";

// All pages of a browser share the stopped clock.
afterEach(closeBrowser);

const withIncident = async (hash: string, act: (page: Page) => Promise<void>) =>
  withPage(await renderTracePage(incidentTrace), { hash }, async ({ page }) => {
    await page.emulateMedia({ reducedMotion: "reduce" });
    await page.clock.install({ time: 0 });
    await page.clock.pauseAt(86_400_000);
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
    assert.equal(await readSelectedStep(page), 1);
    assert.notEqual(
      await page.$eval(".elapsed", (bar) => getComputedStyle(bar).transitionDuration),
      "0s",
    );
  });
});

test("a pause keeps its step within a row, and another key or a move ends playback", async () => {
  await withIncident("#step=117", async (page) => {
    await pressButton(page, "Play");
    await showNextFrame(page);
    // The button has the focus, and must not be pressed twice.
    await page.keyboard.press("Space");
    await showNextFrame(page);
    assert.equal(await page.getByLabel("After step").inputValue(), "118");
    for (const key of ["k", "c"]) {
      await page.keyboard.press("P");
      assert.equal(await page.innerText(".play"), "Pause");
      await page.keyboard.press(key);
      const step = await readSelectedStep(page);
      await showNextFrame(page);
      assert.deepEqual(
        [await page.innerText(".play"), await readSelectedStep(page)],
        ["Play", step],
      );
    }
  });
});
