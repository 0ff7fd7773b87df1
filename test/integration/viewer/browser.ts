/** Opens HTML reports in the locally installed Chromium. */

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { chromium, type BrowserContext, type Page } from "playwright-core";

/** The headless shell has no windows to draw, so it is the fastest. */
const defaultPaths = [
  "/usr/bin/chromium-headless-shell",
  "/usr/bin/chromium",
  "/usr/bin/chromium-browser",
  "/usr/bin/google-chrome",
];

const chromiumPath: string | null =
  [process.env["CHROMIUM"], ...defaultPaths].find(
    (path) => path !== undefined && existsSync(path),
  ) ?? null;

/** The window that all tests in a file share. Each opens a tab, which is cheaper than a window. */
let sharedWindow: Promise<BrowserContext> | null = null;

async function openWindow(): Promise<BrowserContext> {
  if (chromiumPath === null)
    throw new Error(
      "Chromium was not found. Install it (apt-get install chromium-headless-shell) or set CHROMIUM to its path.",
    );
  // Without a graphics card, Chromium would emulate one, which costs more than it saves.
  const args = ["--disable-gpu", "--disable-software-rasterizer"];
  const browser = await chromium.launch({ executablePath: chromiumPath, args });
  const context = await browser.newContext();
  // A window closes with its last tab.
  await context.newPage();
  return context;
}

/** Closes the shared browser, which would otherwise keep the process alive. */
export async function closeBrowser(): Promise<void> {
  const running = sharedWindow;
  sharedWindow = null;
  await (await running)?.browser()!.close();
}

export interface MonitoredBrowserPage {
  readonly page: Page;
  /** Console errors and warnings, and uncaught exceptions. */
  readonly errors: readonly string[];
  /** The requested URLs, other than local files. */
  readonly requests: readonly string[];
}

export interface BrowserPageOptions {
  readonly width?: number;
  readonly height?: number;
  readonly scheme?: "light" | "dark";
  readonly hash?: string;
  /**
   * Lets the page animate, on a clock that moves only when the test says so. All pages of the browser
   * then share that clock. By default, the page is asked for reduced motion, so moves take no time.
   */
  readonly hasMotion?: boolean;
}

export async function stopClock(page: Page): Promise<void> {
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(86_400_000);
}

/** Writes HTML to a temporary file, opens it, and waits until its script has started. */
export async function openHtmlInBrowser(
  html: string,
  options: BrowserPageOptions = {},
): Promise<MonitoredBrowserPage> {
  const { width = 1280, height = 800, scheme = "light", hash = "" } = options;
  const file = join(mkdtempSync(join(tmpdir(), "quorate-page-")), "page.html");
  writeFileSync(file, html);
  const page = await (await (sharedWindow ??= openWindow())).newPage();
  await page.setViewportSize({ width, height });
  const reducedMotion = options.hasMotion ? "no-preference" : "reduce";
  await page.emulateMedia({ colorScheme: scheme, reducedMotion });
  if (options.hasMotion) await stopClock(page);
  const errors: string[] = [];
  const requests: string[] = [];
  page.on("console", (message) => {
    if (message.type() === "error" || message.type() === "warning") errors.push(message.text());
  });
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("request", (request) => {
    if (!request.url().startsWith("file:")) requests.push(request.url());
  });
  await page.goto(`${pathToFileURL(file).href}${hash}`);
  if (html.includes("<script>")) await page.waitForSelector("html[data-ready]");
  return { page, errors, requests };
}

export async function reload(page: Page): Promise<void> {
  await page.reload();
  await page.waitForSelector("html[data-ready]");
}

/** Returns the step number in the page's URL, or NaN if there is none. */
export async function readSelectedStep(page: Page): Promise<number> {
  const hash = String(await page.evaluate("location.hash"));
  return Number(/^#step=(\d+)$/.exec(hash)?.[1] ?? Number.NaN);
}

/** Waits until an element contains the text, because the page renders asynchronously. */
export const waitForText = (page: Page, selector: string, text: RegExp): Promise<void> =>
  page.locator(selector).filter({ hasText: text }).first().waitFor();

/** Chooses the step after which a move goes on, by keyboard. */
export async function branchAfter(page: Page, step: number): Promise<void> {
  for (const key of ["g", ...String(step), "Enter"]) await page.keyboard.press(key);
}

/** Presses a button by keyboard. It first opens the menu of `member`, or "More" if that holds it. */
export async function pressButton(
  page: Page,
  name: string | RegExp,
  member?: string,
): Promise<void> {
  const button = page.getByRole("button", { name, exact: true });
  if (member !== undefined) await page.getByLabel(`Moves of ${member}`).press("Enter");
  else if (!(await button.isVisible()))
    await page.getByText("More", { exact: true }).press("Enter");
  await button.press("Enter");
}

export async function pressKeys(page: Page, keys: string): Promise<void> {
  for (const key of keys.replaceAll(" ", "")) await page.keyboard.press(key);
}

/** Returns the step that the page shows, after asserting that all of its parts show that one. */
export async function readShownStep(page: Page): Promise<number> {
  const step = Number(await page.getByLabel("Step", { exact: true }).inputValue());
  if (step === 0) return step;
  assert.match(await page.innerText(".moment"), new RegExp(`^After step ${step}\\b`));
  assert.match(await page.innerText(".step-panel h2"), new RegExp(`^Steps? (\\d+ to )?${step}\\b`));
  const row = (await page.innerText("[aria-current] .step-number")).match(/\d+/g)!.map(Number);
  assert.ok(
    row[0]! <= step && step <= row.at(-1)!,
    `step ${step} is not in the row ${row.join("–")}`,
  );
  return step;
}
