/** What the browser tests assert of any page. */

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

import type { Page } from "playwright-core";
import { expect } from "vitest";

import { runQuorate } from "#test/checker/cli/in-process.ts";
import {
  openHtmlInBrowser,
  pressButton,
  type BrowserPageOptions,
  type MonitoredBrowserPage,
} from "./browser.ts";

/**
 * Runs a callback on a new page, then asserts that there were no errors and no network requests.
 */
export async function withPage(
  html: string,
  options: BrowserPageOptions,
  act: (opened: MonitoredBrowserPage) => Promise<void>,
): Promise<void> {
  const opened = await openHtmlInBrowser(html, options);
  await act(opened);
  expect(opened.errors).toStrictEqual([]);
  expect(opened.requests.filter((address) => !/^(blob|data):/.test(address))).toStrictEqual([]);
  await opened.page.close();
}

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/**
 * Asserts that axe finds no violation. The dark scheme changes only colors, so only contrast is
 * checked there.
 */
export async function assertAccessible(
  page: Page,
  scheme: "light" | "dark" = "light",
): Promise<void> {
  const axeOptions = scheme === "light" ? "{}" : '{ runOnly: ["color-contrast"] }';
  // The page's security policy blocks injected scripts, but not evaluation through the debugger.
  const found = await page.evaluate(
    `(() => { ${axe}; return axe.run(document, ${axeOptions}); })()`,
  );
  const { violations } = found as { violations: { id: string; nodes: { html: string }[] }[] };
  expect(violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html ?? ""}`)).toStrictEqual([]);
}

/** Asserts that an element of the step list is wholly visible, below the heads of the lanes. */
export async function assertInView(page: Page, selector: string): Promise<void> {
  const [box, heads, list] = await Promise.all(
    [selector, ".lane-heads", ".timeline"].map((each) => page.locator(each).first().boundingBox()),
  );
  expect(box!.y, `${selector} is under the heads`).toBeGreaterThanOrEqual(heads!.y + heads!.height);
  expect(box!.y + box!.height, `${selector} is below the list`).toBeLessThanOrEqual(
    list!.y + list!.height,
  );
}

/** Presses a button that saves a file, and returns the file's path. */
export async function saveFile(page: Page, button: string): Promise<string> {
  const [download] = await Promise.all([page.waitForEvent("download"), pressButton(page, button)]);
  return await download.path();
}

/** Saves the branch as a trace, asserts that `replay` accepts it, and returns its output. */
export async function saveAndReplay(page: Page, ...options: string[]): Promise<string> {
  const { code, out, err } = await runQuorate(
    "replay",
    await saveFile(page, "Save trace"),
    ...options,
  );
  expect(code, out + err).toBe(0);
  return out;
}
