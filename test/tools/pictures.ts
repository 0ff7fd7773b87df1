/**
 * Regenerates the documents' screenshots in traces/examples. Run `npx tsx test/tools/pictures.ts`; it needs
 * Chromium.
 */

import assert from "node:assert/strict";
import { join } from "node:path";

import type { Page } from "playwright-core";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { listStarts } from "#checker/model-check/playground/starts.ts";
import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { closeBrowser, openHtmlInBrowser } from "#test/integration/viewer/browser.ts";
import { generateFiles, generateIncidentCaseStudyFiles } from "#test/traces/render/report.ts";

/** Parts a leader and one follower from the majority, which elects another leader. */
async function teachMinority(page: Page): Promise<void> {
  await page.getByLabel("Lesson").selectOption("4. A leader in the minority");
  for (const key of "nnn") await page.keyboard.press(key);
}

const starts = listStarts(resolveVariant("raft-basic"), {});
const report = generateIncidentCaseStudyFiles();
const comparison = generateFiles(["compare", "etcd-3.1.4", "etcd-3.4", "etcd-3.4+prevote"], 1);
const pictures = [
  {
    file: "comparison.png",
    html: comparison["index.html"],
    selector: ".state-spaces",
    width: 1180,
  },
  { file: "incident.png", html: report["index.html"], selector: ".comparison", width: 1060 },
  { file: "livelock.png", html: comparison["row-1.html"], selector: ".shell", width: 1366 },
  {
    file: "what-if.png",
    html: await renderTracePage(starts[0]!.trace, { starts }),
    selector: ".shell",
    width: 1366,
    prepare: teachMinority,
  },
];
try {
  for (const { file, html, selector, width, prepare } of pictures) {
    assert.ok(html !== undefined, `the report has no page for ${file}`);
    const { page } = await openHtmlInBrowser(html, { width, height: 860 });
    // A link in a picture cannot be clicked.
    await page.addStyleTag({
      content: ".links, .titles nav { display: none } .state-spaces { padding: 1px 12px 12px }",
    });
    await prepare?.(page);
    const path = join(repositoryRoot, "traces", "examples", file);
    await page.locator(selector).screenshot({ path });
    console.log(path);
  }
} finally {
  await closeBrowser();
}
