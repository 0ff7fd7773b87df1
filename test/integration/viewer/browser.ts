/** Opens HTML reports in the locally installed Chromium. */

import { existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { chromium, type BrowserContext, type Page } from "playwright-core";

const defaultPaths = ["/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome"];

const chromiumPath: string | null =
  [process.env["CHROMIUM"], ...defaultPaths].find(
    (path) => path !== undefined && existsSync(path),
  ) ?? null;

/** The window that all tests in a file share. Each opens a tab, which is cheaper than a window. */
let sharedWindow: Promise<BrowserContext> | null = null;

async function openWindow(): Promise<BrowserContext> {
  if (chromiumPath === null)
    throw new Error(
      "Chromium was not found. Install it (apt-get install chromium) or set CHROMIUM to its path.",
    );
  const context = await (await chromium.launch({ executablePath: chromiumPath })).newContext();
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
  await page.emulateMedia({ colorScheme: scheme });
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

/** Returns the step number in the page's URL, or NaN if there is none. */
export async function readSelectedStep(page: Page): Promise<number> {
  const hash = String(await page.evaluate("location.hash"));
  return Number(/^#step=(\d+)$/.exec(hash)?.[1] ?? Number.NaN);
}

/** Waits until an element contains the text, because the page renders asynchronously. */
export const waitForText = (page: Page, selector: string, text: RegExp): Promise<void> =>
  page.locator(selector).filter({ hasText: text }).first().waitFor();

/** Chooses the step after which "What if" goes on, by keyboard. */
export async function branchAfter(page: Page, step: number): Promise<void> {
  for (const key of ["g", ...String(step), "Enter"]) await page.keyboard.press(key);
}

/** Presses a button by keyboard. `group` names the member or message to which it belongs. */
export function pressButton(page: Page, name: string, group?: string): Promise<void> {
  const scope = group === undefined ? page : page.getByRole("group", { name: group, exact: true });
  return scope.getByRole("button", { name, exact: true }).press("Enter");
}
