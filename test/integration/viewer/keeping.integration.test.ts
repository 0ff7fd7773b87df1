/** Tests that a page loses nothing of its reader's: by a reload, a link, a saved file, "Start over" or "Next". */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { memoize } from "es-toolkit";
import type { Page } from "playwright-core";
import { afterAll, describe, expect, test } from "vitest";

import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { listStarts } from "#checker/model-check/playground/starts.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { readExample } from "#test/checker/model-check/check/report/rows.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { saveAndReplay, saveFile, withPage } from "./assertions.ts";
import {
  branchAfter,
  closeBrowser,
  pressButton,
  pressKeys,
  readShownStep,
  reload,
  waitForText,
} from "./browser.ts";

const livelock = readExample("livelock");
const renderLivelock = memoize(() => renderTracePage(livelock));
const renderPlayground = memoize(() => {
  const starts = listStarts(resolveVariant("raft-basic"), {});
  return renderTracePage(starts[0]!.trace, { starts });
});

const readRows = (page: Page) => page.locator(".rows li").allTextContents();
const readUrl = (page: Page) => page.evaluate(() => location.href);

afterAll(closeBrowser);

describe("an execution is kept", () => {
  test("an untouched livelock saves as that counterexample", async () => {
    await withPage(await renderLivelock(), {}, async ({ page }) => {
      expect(await page.innerText(".command")).toBe("npx quorate replay saved.trace.json");
      const downloading = page.waitForEvent("download");
      expect(await saveAndReplay(page)).toMatch(/ending with the cycle[^]*EventuallyStableLeader/);
      expect((await downloading).suggestedFilename()).toBe("saved.trace.json");
    });
  });

  extendedTest("the address gives the execution on the screen while time runs", async () => {
    await withPage(await renderPlayground(), {}, async ({ page }) => {
      await pressKeys(page, "1x P");
      await waitForText(page, ".row", /is elected/);
      // The page plays on, so both are read at one moment.
      const { url, rows, step } = await page.evaluate(() => ({
        url: location.href,
        rows: [...document.querySelectorAll(".rows li")].map((row) => row.textContent),
        step: document.querySelector<HTMLInputElement>("[type=number]")!.valueAsNumber,
      }));
      await page.goto("about:blank");
      await page.goto(url);
      await page.waitForSelector("html[data-ready]");
      expect([await readShownStep(page), await readRows(page)]).toStrictEqual([step, rows]);
    });
  });

  test("Undo restores what Start over and Next took away", async () => {
    await withPage(await renderPlayground(), {}, async ({ page }) => {
      async function takeAwayAndRestore(button: string): Promise<void> {
        const [rows, url] = [await readRows(page), await readUrl(page)];
        await pressButton(page, button);
        expect(await readRows(page)).not.toStrictEqual(rows);
        await pressButton(page, "Undo");
        expect([await readRows(page), await readUrl(page)]).toStrictEqual([rows, url]);
      }
      await page.getByLabel("Lesson").selectOption("0");
      await pressKeys(page, "1c 2t d");
      await takeAwayAndRestore("Start over");
      await takeAwayAndRestore("Lesson 1");
      await page.getByLabel("Lesson").selectOption("2");
      await pressKeys(page, "n 3c");
      await takeAwayAndRestore("Next");
    });
  });

  test.for(["Start over", "Lesson 1", "Undo"])(
    "Back restores the run that %s took away, also after a reload",
    async (button) => {
      await withPage(await renderPlayground(), {}, async ({ page }) => {
        const readAll = async () => [
          await readRows(page),
          await readUrl(page),
          await readShownStep(page),
        ];
        await pressKeys(page, "1c 2t d");
        const before = await readAll();
        await pressButton(page, button);
        const after = await readAll();
        expect(after[0]).not.toStrictEqual(before[0]);

        await reload(page);
        await page.goBack();
        await waitForText(page, ".row", /is elected/);
        expect(await readAll()).toStrictEqual(before);
        await page.goForward();
        await page.locator(".row", { hasText: "is elected" }).waitFor({ state: "detached" });
        expect(await readRows(page)).toStrictEqual(after[0]);
      });
    },
  );

  test("Redo restores each Undo, also on a page that a link has opened", async () => {
    await withPage(await renderPlayground(), {}, async ({ page }) => {
      await pressKeys(page, "1c 2t d");
      await reload(page);
      const before = [await readRows(page), await readUrl(page)];
      await pressKeys(page, "uuu");
      expect(await readRows(page)).toStrictEqual([]);
      await pressKeys(page, "UU");
      await pressButton(page, "Redo");
      expect([await readRows(page), await readUrl(page)]).toStrictEqual(before);

      await pressKeys(page, "u 3c U");
      await waitForText(page, "[role=status]", /nothing to redo/);
    });
  });

  test("Undo restores a whole run, whatever came after an earlier row was selected", async () => {
    await withPage(await renderPlayground(), { hasMotion: true }, async ({ page }) => {
      const readAll = async () => [
        await readRows(page),
        await readUrl(page),
        await readShownStep(page),
      ];
      // Play draws its timeouts from this.
      await page.evaluate("Math.random = () => 0.5");
      await pressKeys(page, "1c");
      for (let i = 0; i < 30; i += 1) await page.clock.runFor(700);
      await pressButton(page, "Pause");
      await page.locator(".row > a").nth(2).click();
      await page.clock.runFor(500);
      const before = await readAll();
      expect((await readRows(page)).length).toBeGreaterThan(4);

      const crash = () => pressKeys(page, "2c");
      const press = (button: string) => () => pressButton(page, button);
      for (const commands of [
        [press("Lesson 1")],
        [press("Start over")],
        [crash],
        [press("Start over"), press("Lesson 1"), press("Next"), crash],
      ]) {
        for (const command of commands) await command();
        expect(await readRows(page)).not.toStrictEqual(before[0]);
        await pressKeys(page, "u".repeat(commands.length));
        expect(await readAll()).toStrictEqual(before);
      }

      await crash();
      await page.reload();
      await page.waitForSelector("html[data-ready]");
      await pressKeys(page, "u");
      expect(await readRows(page)).toStrictEqual(before[0]);
    });
  });

  test("a small window reaches the last item of the menu More", async () => {
    await withPage(await renderPlayground(), { width: 740, height: 340 }, async ({ page }) => {
      await page.getByText("More", { exact: true }).click();
      const { y, height } = (await page.locator("#more").boundingBox())!;
      expect([y >= 0, y + height <= 340]).toStrictEqual([true, true]);
      await page.getByRole("button", { name: "Keys (?)" }).click();
      expect(await page.locator("#help").isVisible()).toBe(true);
    });
  });

  extendedTest("a saved page opens at the step that was selected", async () => {
    let html = "";
    await withPage(await renderPlayground(), {}, async ({ page }) => {
      await pressKeys(page, "1c 2t d");
      await branchAfter(page, 3);
      html = readFileSync(await saveFile(page, "Save page"), "utf8");
    });
    await withPage(html, {}, async ({ page }) => {
      expect(await readShownStep(page)).toBe(3);
      await pressKeys(page, "3c");
      const step = await readShownStep(page);
      await reload(page);
      expect(await readShownStep(page)).toBe(step);
    });
  });

  extendedTest("Copy link gives a link with its step, whose moves end in no dot", async () => {
    await withPage(await renderPlayground(), {}, async ({ page }) => {
      await page.evaluate(
        `navigator.clipboard.writeText = async (text) => { window.copied = text }`,
      );
      await pressKeys(page, "1c 2t d");
      await pressButton(page, "Copy link");
      await waitForText(page, "[role=status]", /is copied/);
      expect(await page.evaluate("window.copied")).toMatch(/\.deliver#step=\d+$/);
    });
  });
});

describe("a counterexample", () => {
  test("starts over at its beginning, and says at its end that the cycle repeats", async () => {
    await withPage(await renderLivelock(), {}, async ({ page }) => {
      await page.keyboard.press("End");
      const { firstStep, lastStep } = livelock.claim.cycle!;
      expect(await page.innerText("[aria-current]")).toContain(
        `steps ${firstStep} to ${lastStep} repeat forever`,
      );
      await pressButton(page, "Start over");
      expect(await readShownStep(page)).toBe(0);
    });
  });

  test.for([0, 30])(
    "returns to its release if PreVote is turned on and off after step %i",
    async (step) => {
      await withPage(await renderLivelock(), {}, async ({ page }) => {
        await branchAfter(page, step);
        await pressButton(page, "Turn PreVote on");
        await waitForText(page, "[role=status]", /cannot enable PreVote.* etcd 3\.4/);
        await pressButton(page, "Turn PreVote off");
        await reload(page);
        expect(await page.getByLabel("Variant").inputValue()).toBe(livelock.variant);
      });
    },
  );
});

describe("smaller things", () => {
  extendedTest.for([
    ["?start=2&what-if=0123_1.deliver", /branch is not shown/, "2"],
    ["?start=99", /a lesson that this page does not have/, "0"],
  ] as const)("the link %s gets a message", async ([hash, message, lesson]) => {
    await withPage(await renderPlayground(), { hash }, async ({ page }) => {
      expect(await page.innerText("[role=status]")).toMatch(message);
      expect(await page.getByLabel("Lesson").inputValue()).toBe(lesson);
    });
  });

  extendedTest("the keys apply to the first member once the chosen one is gone", async () => {
    await withPage(await renderPlayground(), { hash: "?start=4" }, async ({ page }) => {
      await pressKeys(page, "5");
      await page.getByLabel("Lesson").selectOption("2");
      await pressKeys(page, "c");
      await waitForText(page, ".row", /S1 crashes/);
    });
  });

  extendedTest("Play at the end of a livelock always plays it again", async () => {
    await withPage(await renderLivelock(), {}, async ({ page }) => {
      await pressKeys(page, "PP");
      await page.keyboard.press("End");
      await pressKeys(page, "PP");
      expect(await readShownStep(page)).toBeLessThan(livelock.steps.length);
      expect(await readUrl(page)).not.toContain("what-if");
    });
  });

  extendedTest("a log marks its hidden columns, and shows them once there is room", async () => {
    const options = { hash: "?start=4", width: 320 };
    await withPage(await renderPlayground(), options, async ({ page }) => {
      await pressKeys(page, "1r d".repeat(2) + "1r 1r 1r 3t d 3r d 3r 3r 3r 4t d 4r 4r");
      await page.waitForSelector("[data-more-left]");
      await page.setViewportSize({ width: 840, height: 800 });
      await page.waitForSelector("[data-more-left]", { state: "detached" });
      expect(await page.locator(".logs [style*='opacity: 0']").count()).toBe(0);
    });
  });

  extendedTest("on a phone, large arrows stay on the screen beside the state", async () => {
    await withPage(await renderLivelock(), { width: 390, height: 844 }, async ({ page }) => {
      await page
        .locator(".state")
        .first()
        .evaluate((table) => table.scrollIntoView(false));
      const arrow = (await page.getByLabel("Next row").boundingBox())!;
      await page.mouse.click(arrow.x + 5, arrow.y + 5);
      expect(await readUrl(page)).toContain("#step=");
      const state = (await page.locator(".state").first().boundingBox())!;
      expect([arrow.y >= 0, arrow.width >= 44, state.y < 844 - 100]).toEqual([true, true, true]);
    });
  });

  extendedTest("a counterexample of a comparison links back to it", async (context) => {
    const directory = createTempDirectory(context);
    const check = "check etcd-3.1.4 etcd-3.4 --scenario rejoin --max-rounds 0 --quiet --out";
    await runQuorate(...check.split(" "), directory);
    await withPage(readFileSync(join(directory, "row-2.html"), "utf8"), {}, async ({ page }) => {
      expect(await page.getByText("← Results").getAttribute("href")).toBe("index.html");
    });
  });
});
