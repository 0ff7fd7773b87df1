/** Tests in Chromium that quorate.html analyzes dropped files without network access. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, describe, test } from "node:test";
import { gzipSync } from "node:zlib";

import { once } from "es-toolkit";
import type { Page } from "playwright-core";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
import { buildLogPageData, buildPageHeaderData } from "../../../traces/viewer/page-data.ts";
import { renderFileDropPage } from "../../../traces/viewer/page.tsx";
import { toyLassoTrace } from "../../traces/toy-traces.ts";
import { closeBrowser, openHtmlInBrowser, waitForText } from "./browser.ts";
import { loadIncidentHistory, sampleIncidentLogPath } from "../../traces/viewer/incident.ts";

const text = readFileSync(sampleIncidentLogPath, "utf8");
const html = once(() => renderFileDropPage({ name: "incident.txt", text }));
const getSharedPage = once(async () => openHtmlInBrowser(await html()));

interface DroppedFile {
  readonly name: string;
  readonly base64: string;
  /** How many times the content is repeated. */
  readonly times?: number;
}

const encodeFile = (name: string, content: string | Buffer, times = 1): DroppedFile => ({
  name,
  base64: Buffer.from(content).toString("base64"),
  times,
});

async function drop(page: Page, ...files: readonly DroppedFile[]): Promise<void> {
  const dataTransfer = await page.evaluateHandle((encodedFiles) => {
    const transfer = new DataTransfer();
    for (const { name, base64, times = 1 } of encodedFiles) {
      const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
      transfer.items.add(new File(new Array<Uint8Array<ArrayBuffer>>(times).fill(bytes), name));
    }
    return transfer;
  }, files);
  await page.dispatchEvent("body", "drop", { dataTransfer });
}

describe("file drop page", () => {
  after(closeBrowser);

  test("shows the full report for a dropped log", async () => {
    const { page } = await getSharedPage();
    const history = await loadIncidentHistory();
    const { title } = buildPageHeaderData(
      buildLogPageData(history, diagnoseLogHistory(history, { remedyModel: null })),
    );
    await drop(page, encodeFile("incident.txt.gz", gzipSync(text)));
    await page.waitForSelector(".chart");
    assert.equal(await page.textContent("h1"), title);
    await waitForText(page, ".row", /mn-1 restarts/);
    await waitForText(page, ".panel", /When it rejoined, it forced the leader to step down/);
  });

  test("saves a standalone report that opens at the main finding", async () => {
    const { page } = await getSharedPage();
    const [download] = await Promise.all([page.waitForEvent("download"), page.click("text=Save")]);
    const saved = await openHtmlInBrowser(readFileSync(await download.path(), "utf8"));
    assert.equal(await saved.page.textContent("h1"), await page.textContent("h1"));
    assert.equal(await saved.page.textContent(".leaders .longest"), "13.0 s");
    await waitForText(saved.page, "[aria-current]", /steps down as leader/);
    assert.deepEqual([saved.errors, saved.requests], [[], []]);
    await saved.page.close();
  });

  test("shows an error for a file that is not a log, and can open another file afterward", async () => {
    const { page } = await getSharedPage();
    await drop(page, encodeFile("notes.txt", "This file\nis not a log.\n"));
    await page.waitForSelector("[role=alert]");
    assert.equal(await page.locator("[role=alert]").count(), 1);
    assert.match(
      (await page.textContent("[role=alert]")) ?? "",
      /notes\.txt: .*Expected a log of etcd/,
    );
    await page.click("text=Show an example");
    await page.waitForSelector(".chart");
  });

  test("opens a trace and rejects a truncated one", async () => {
    const { page } = await getSharedPage();
    const trace = JSON.stringify(toyLassoTrace);
    await drop(page, encodeFile("toy.trace.json", trace));
    await waitForText(page, "h1", /Counterexample: .* in toy/);
    await drop(page, encodeFile("partial.trace.json", trace.slice(0, trace.length / 2)));
    await waitForText(page, "[role=alert]", /partial\.trace\.json: invalid or truncated trace/);
  });

  test("stays responsive while reading 100 MB", async () => {
    const { page } = await getSharedPage();
    const slowApplyLine = `2017-03-13 05:50:00.1 W | etcdserver: apply entries took too long [${"1".repeat(900)}]\n`;
    const largeLog = encodeFile(
      "mn-0.log",
      slowApplyLine.repeat(1000),
      Math.ceil(1e8 / (slowApplyLine.length * 1000)),
    );
    await drop(page, largeLog, encodeFile("incident.txt", text));
    await page.waitForSelector("progress");
    // The progress bar can advance only if the main thread is not blocked.
    await page.waitForFunction(() => Number(document.querySelector("progress")?.value) > 0.1);
    await page.waitForSelector(".chart", { timeout: 120_000 });
    await waitForText(page, ".row", /mn-1 restarts/);
  });

  test("raises no script errors and makes no network requests", async () => {
    const { errors, requests } = await getSharedPage();
    assert.deepEqual(
      [errors, requests.filter((address) => !address.startsWith("blob:"))],
      [[], []],
    );
  });

  test("the page is at most 1.5 MB", async () => {
    const { length } = await html();
    assert.ok(length <= 1_500_000, `${length} bytes`);
  });
});
