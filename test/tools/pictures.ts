/**
 * Regenerates the documents' screenshots in traces/examples. Run `npm run pictures`; it needs
 * Chromium.
 */

import assert from "node:assert/strict";
import { join } from "node:path";

import type { Page } from "playwright-core";

import { repositoryRoot } from "../support/repository.ts";
import {
  branchAfter,
  closeBrowser,
  openHtmlInBrowser,
  pressButton,
} from "../integration/viewer/browser.ts";
import { generateIncidentCaseStudyFiles } from "../traces/render/report.ts";

/** Upgrades the incident's cluster after the first campaign, and samples what follows. */
async function askWhatIf(page: Page): Promise<void> {
  await branchAfter(page, 14);
  await page.selectOption(".what-if select", "etcd-3.4+prevote");
  await pressButton(page, "Switch to");
  await pressButton(page, "Run 100 times");
  await pressButton(page, "Show the longest");
  await branchAfter(page, 14);
  await pressButton(page, "Run 100 times");
  await page.waitForSelector(".histogram");
}

const report = generateIncidentCaseStudyFiles();
const pictures = [
  { file: "incident.png", html: report["index.html"], selector: ".comparison", width: 1060 },
  { file: "livelock.png", html: report["livelock.html"], selector: ".shell", width: 1366 },
  {
    file: "what-if.png",
    html: report["incident.html"],
    selector: ".shell",
    width: 1366,
    prepare: askWhatIf,
  },
];
try {
  for (const { file, html, selector, width, prepare } of pictures) {
    assert.ok(html !== undefined, `the report has no page for ${file}`);
    const { page } = await openHtmlInBrowser(html, { width, height: 860 });
    await prepare?.(page);
    const path = join(repositoryRoot, "traces", "examples", file);
    await page.locator(selector).screenshot({ path });
    console.log(path);
  }
} finally {
  await closeBrowser();
}
