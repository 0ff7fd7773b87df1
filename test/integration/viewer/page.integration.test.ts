/** Tests the navigation, security and accessibility of HTML reports in Chromium. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

import { once } from "es-toolkit";
import type { Page } from "playwright-core";
import { afterAll, describe, test } from "vitest";

import { renderTracePage } from "../../../traces/render/html/page.tsx";
import {
  closeBrowser,
  openHtmlInBrowser,
  waitForText,
  readSelectedStep,
  type BrowserPageOptions,
  type MonitoredBrowserPage,
} from "./browser.ts";
import {
  injectMarkupIntoTrace,
  scriptInjectionPayload,
} from "../../traces/render/inject-markup.ts";
import { renderIncidentLogPage } from "../../traces/render/incident.ts";
import { findCounterexample, repeatTraceSteps } from "../../traces/render/traces.ts";

const stepDownTrace = findCounterexample("etcd-3.1.4", "StepDowns:1");
const livelockTrace = findCounterexample("etcd-3.1.4+no-check-quorum", "EventuallyStableLeader");
const tracePage = stepDownTrace.then(renderTracePage);
const historyPage = once(renderIncidentLogPage);

/**
 * Returns the number of the step in which the leader, sn-2, steps down and mistakes the rejoining
 * member, mn-1, for the new leader.
 */
async function findStepDownNumber(): Promise<number> {
  const { steps } = await stepDownTrace;
  return (
    steps.findIndex(({ log }) => log.some((line) => line.includes(" changed leader from "))) + 1
  );
}

/**
 * Runs a callback on a new page, then asserts that there were no errors and no network requests.
 */
async function withPage(
  html: string,
  options: BrowserPageOptions,
  act: (opened: MonitoredBrowserPage) => Promise<void>,
): Promise<void> {
  const opened = await openHtmlInBrowser(html, options);
  await act(opened);
  assert.deepEqual(opened.errors, []);
  assert.deepEqual(
    opened.requests.filter((address) => !/^(blob|data):/.test(address)),
    [],
  );
  await opened.page.close();
}

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/**
 * Asserts that axe finds no violation. The dark scheme changes only colors, so only contrast is
 * checked there.
 */
async function assertAccessible(page: Page, scheme: "light" | "dark" = "light"): Promise<void> {
  const axeOptions = scheme === "light" ? "{}" : '{ runOnly: ["color-contrast"] }';
  // The page's security policy blocks injected scripts, but not evaluation through the debugger.
  const found = await page.evaluate(
    `(() => { ${axe}; return axe.run(document, ${axeOptions}); })()`,
  );
  const { violations } = found as { violations: { id: string; nodes: { html: string }[] }[] };
  assert.deepEqual(
    violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html ?? ""}`),
    [],
  );
}

describe("interactive HTML report", () => {
  afterAll(closeBrowser);

  test("opens at the violation, and the keyboard navigates between events and steps", async () => {
    await withPage(await tracePage, {}, async ({ page }) => {
      await waitForText(page, ".row > a[aria-current]", /violates StepDowns:1/);
      await page.keyboard.press("Home");
      await waitForText(page, ".step-panel h2", /^Steps? 1\b/);
      await page.keyboard.press("j");
      await waitForText(page, ".step-panel", /deposes sn-2/);
      const event = await readSelectedStep(page);
      await page.keyboard.press("e");
      await page.keyboard.press("j");
      assert.equal(await readSelectedStep(page), event + 1);
      await page.keyboard.press("ArrowLeft");
      assert.equal(await readSelectedStep(page), event);
      await page.keyboard.press("End");
      assert.equal(await readSelectedStep(page), (await stepDownTrace).steps.length);
    });
  });

  test("selects a step from the URL or from a link in a row", async () => {
    const stepNumber = await findStepDownNumber();
    const heading = new RegExp(`Step ${stepNumber} `);
    await withPage(await tracePage, { hash: `#step=${stepNumber}` }, async ({ page }) => {
      await page.keyboard.press("e");
      await waitForText(page, "h2", heading);
      await page.waitForSelector(`[aria-current=step][href="#step=${stepNumber}"]`);
      await page.keyboard.press("k");
      const previous = await readSelectedStep(page);
      assert.ok(previous < stepNumber);
      await waitForText(page, "h2", new RegExp(`Step ${previous} `));
      await page.click(`.rows a[href="#step=${stepNumber}"]`);
      await waitForText(page, "h2", heading);
    });
  });

  test("highlights changed fields with their previous values", async () => {
    await withPage(
      await tracePage,
      { hash: `#step=${await findStepDownNumber()}` },
      async ({ page }) => {
        const changed = await page.$$eval("td.changed", (cells) =>
          cells.map((cell) => [
            cell.querySelector("del")?.textContent,
            cell.querySelector("ins")?.textContent,
          ]),
        );
        assert.ok(changed.some(([before, after]) => before === "leader" && after === "follower"));
        assert.ok(changed.some(([before, after]) => before === "151" && after === "152"));
        assert.ok(changed.some(([before, after]) => before === "sn-2" && after === "mn-1"));
      },
    );
  });

  test("the sequence diagram shows the roles and messages of the trace", async () => {
    await withPage(await tracePage, { hash: "#step=5" }, async ({ page }) => {
      assert.ok((await page.locator(".drawing .band.leader").count()) > 0);
      assert.equal(await page.locator('.drawing [data-icon="deposed"]').first().count(), 1);
      assert.equal(await page.locator('.row [data-icon="falseLead"]').first().count(), 1);
      assert.ok((await page.locator(".drawing .lead.false").count()) > 0);
      assert.ok((await page.locator(".drawing .lead.lease").count()) > 0);
      assert.ok((await page.locator(".drawing .arrow.ignored").count()) > 0);
      assert.match(
        (await page.locator(".drawing text.term").first().textContent()) ?? "",
        /^15\d$/,
      );
    });
    await withPage(await renderTracePage(await livelockTrace), {}, async ({ page }) => {
      const loop = (await livelockTrace).claim.cycle!.start;
      await page.goto(`${page.url().replace(/#.*/, "")}#step=${loop + 1}`);
      await page.waitForSelector('.cycle[data-iteration="1"]', { state: "attached" });
    });
  });

  test("renders only part of a long trace and navigates through it", async () => {
    const long = repeatTraceSteps(await stepDownTrace, 3000);
    await withPage(await renderTracePage(long), { hash: "#step=2000" }, async ({ page }) => {
      await page.keyboard.press("e");
      assert.ok((await page.locator(".row").count()) <= 200);
      await page.waitForSelector('[aria-current=step][href="#step=2000"]');
      for (let pressed = 0; pressed < 20; pressed += 1) await page.keyboard.press("j");
      assert.equal(await readSelectedStep(page), 2020);
      assert.ok((await page.locator("*").count()) < 5000);
    });
  });

  test("does not interpret text from a trace as markup or script", async () => {
    const html = await renderTracePage(injectMarkupIntoTrace(await stepDownTrace));
    assert.ok(!html.includes("<img") && !html.includes(scriptInjectionPayload));
    await withPage(html, { hash: "#step=5" }, async ({ page }) => {
      assert.equal(await page.evaluate("window.wasRun"), undefined);
      assert.equal(await page.locator("#page img, #page script").count(), 0);
      const text = (await page.textContent("#page")) ?? "";
      assert.ok(text.includes("</script><script>") && text.includes("⟨U+202E⟩"));
      // eslint-disable-next-line no-control-regex -- the test looks for control characters
      assert.doesNotMatch(text, /[\u0000-\u0008\u202a-\u202e]/);
    });
  });

  test("blocks injected scripts and network requests", async () => {
    const html = (await tracePage).replace("</body>", "<script>window.wasRun = 1</script></body>");
    const opened = await openHtmlInBrowser(html);
    assert.equal(await opened.page.evaluate("window.wasRun"), undefined);
    assert.ok(opened.errors.some((error) => error.includes("Content Security Policy")));
    const fetchScript = `fetch("https://example.org/").then(() => "allowed", () => "blocked")`;
    assert.equal(await opened.page.evaluate(fetchScript), "blocked");
    await opened.page.close();
  });

  test("the page is readable without JavaScript", async () => {
    const staticHtml = (await tracePage)
      .replace(/<script[^]*?<\/script>/g, "")
      .replace(/<style[^]*?<\/style>/g, "")
      .replace(/<[^>]*>/g, "");
    assert.match(staticHtml, /StepDowns:1/);
    assert.match(staticHtml, /reply of term 152 deposes sn-2/);
  });

  const schemes = ["light", "dark"] as const;

  test(`axe finds no accessibility violations in ${schemes.join(" or ")} mode`, async () => {
    const trace = await tracePage;
    for (const scheme of schemes) {
      await withPage(trace, { scheme, hash: "#step=5" }, async ({ page }) => {
        await assertAccessible(page, scheme);
      });
    }
    await withPage(await historyPage(), { width: 900 }, async ({ page }) => assertAccessible(page));
  });
});
