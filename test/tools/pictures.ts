/**
 * Regenerates the documents' screenshots in traces/examples. Run `npm run pictures`; it needs
 * Chromium.
 */

import assert from "node:assert/strict";
import { join } from "node:path";

import { repositoryRoot } from "../support/repository.ts";
import { closeBrowser, openHtmlInBrowser } from "../integration/viewer/browser.ts";
import { generateIncidentCaseStudyFiles } from "../traces/render/report.ts";

const report = generateIncidentCaseStudyFiles();
const pictures = [
  { file: "incident.png", html: report["index.html"], selector: ".comparison", width: 1060 },
  { file: "livelock.png", html: report["livelock.html"], selector: ".shell", width: 1366 },
];
try {
  for (const { file, html, selector, width } of pictures) {
    assert.ok(html !== undefined, `the report has no page for ${file}`);
    const { page } = await openHtmlInBrowser(html, { width, height: 860 });
    const path = join(repositoryRoot, "traces", "examples", file);
    await page.locator(selector).screenshot({ path });
    console.log(path);
  }
} finally {
  await closeBrowser();
}
