/** Gives a teacher's lessons in the page of `quorate play`, in Chromium. */

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { memoize } from "es-toolkit";
import type { Page } from "playwright-core";
import { afterAll, describe, test } from "vitest";

import { runQuorate } from "../../checker/cli/in-process.ts";
import { assertAccessible, assertInView, saveAndReplay, saveFile, withPage } from "./assertions.ts";
import { closeBrowser, pressButton, waitForText } from "./browser.ts";

/** Returns the page that `quorate play` writes for arguments that are separated by spaces. */
const writePage = memoize(async (args: string): Promise<string> => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-play-"));
  const file = join(directory, "page.html");
  const { code, out, err } = await runQuorate(
    "play",
    ...args.split(" ").filter(Boolean),
    "--out",
    file,
  );
  assert.equal(code, 0, err);
  assert.ok(out.startsWith(`Open ${file} in a browser.`));
  const html = readFileSync(file, "utf8");
  rmSync(directory, { recursive: true });
  return html;
});

const chooseStart = (page: Page, label: string) =>
  page.getByLabel("Start", { exact: true }).selectOption({ label });

async function pressKeys(page: Page, keys: string): Promise<void> {
  for (const key of keys.replaceAll(" ", "")) await page.keyboard.press(key);
}

/** Returns the terms in each member's log. A star marks a committed entry. */
const readLogs = (page: Page) =>
  page.$$eval(".panel > .member-logs:first-child tr:has(td)", (rows) =>
    rows.map((row) =>
      [...row.querySelectorAll(".entry")]
        .map((cell) => cell.textContent + (cell.matches(".committed") ? "*" : ""))
        .join(" "),
    ),
  );

const readRoles = (page: Page) =>
  page
    .$$eval(".step-panel .state tbody tr:first-child td", (cells) =>
      cells.map((cell) => (cell.querySelector("ins") ?? cell).textContent),
    )
    .then((cells) => cells.slice(0, cells.length / 2));

afterAll(closeBrowser);

describe("a teacher's lessons", () => {
  test.for(["raft-basic", "etcd-3.6"])("a split vote in %s takes three moves", async (variant) => {
    await withPage(await writePage(variant), {}, async ({ page }) => {
      await chooseStart(page, "A split vote");
      await pressButton(page, "times out", "S2");
      await pressButton(page, "times out", "S3");
      await pressButton(page, "Deliver everything");
      assert.deepEqual(await readRoles(page), ["down", "candidate", "candidate"]);
      await waitForText(page, ".row", /S3 rejects .*\(already voted for itself\)/);
      assert.equal(await page.locator(".marker").count(), 0);
      assert.match(
        (await page.textContent("#help"))!,
        /From step \d+ on, a message may take 1 tick/,
      );
      await saveAndReplay(page);
    });
  });

  test.for(["raft-basic", "etcd-3.6"])(
    "in %s, a leader in the minority loses its write in eight moves",
    async (variant) => {
      await withPage(await writePage(variant), {}, async ({ page }) => {
        await chooseStart(page, "A leader in the minority");
        await pressKeys(page, "1m 2m p 1r 3t d");
        assert.deepEqual(await readLogs(page), ["1* 1", "1* 1", "1* 2*", "1* 2*", "1* 2*"]);
        assert.match(await page.innerText(".moment"), /Partition: S1, S2 \| S3, S4, S5/);
        assert.equal(await page.locator(".timer").nth(2).innerText(), "–");
        assert.equal(await page.locator(".drawing .wall").count(), 1);
        await pressKeys(page, "h s");
        assert.doesNotMatch(await page.innerText(".moment"), /Partition/);
        await assertInView(page, ".row.key:has-text('overwrites') .description");
        for (const log of await readLogs(page)) assert.match(log, /^1\* 2\*/);
        await waitForText(page, ".row", /S1 .*overwrites its entry 2/);
        await saveAndReplay(page);
      });
    },
  );

  test("Figure 8 takes five moves, and violates an invariant only with the bug", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await chooseStart(page, "Figure 8");
      assert.deepEqual(await readLogs(page), ["1* 2 4", "1* 2", "1* 2", "1*", "1* 3"]);
      await pressKeys(page, "1c 2l 3l 5t d");
      assert.equal((await readLogs(page))[1], "1* 3* 5*");
      assert.equal(await page.textContent("[role=alert]"), "");

      await pressKeys(page, "uuuu 2a 3a 5t d");
      assert.deepEqual(await readLogs(page), ["1* 2 4", "1* 2 4", "1* 2 4", "1*", "1* 3"]);

      await chooseStart(page, "Figure 8, with the bug");
      await waitForText(
        page,
        ".step-panel",
        /differs from its base[^]*Step 9: S1 .* commits entry 2/,
      );
      await pressKeys(page, "1c 2l 3l 5t d");
      await waitForText(page, "[role=alert]", /LeaderCompleteness, StateMachineSafety/);
      assert.match(await saveAndReplay(page), /LeaderCompleteness is violated/);
    });
  });

  test("the guide's keys commit a write, and elect a first leader", async () => {
    await withPage(await writePage("raft-basic --members 5"), {}, async ({ page }) => {
      await pressKeys(page, "1r d c s");
      assert.deepEqual((await readRoles(page)).sort(), [
        "down",
        "follower",
        "follower",
        "follower",
        "leader",
      ]);
      await assertInView(page, ".row.key:has-text('is elected') .description");
      assert.ok((await page.locator(".drawing .idle").count()) > 0);
      assert.ok((await page.locator(".drawing .arrow:has-text('MsgHeartbeat')").count()) < 20);
      assert.equal((await readLogs(page))[0], "1* 1*");
      // The last row spans two election timeouts, and the panel shows the state at its end.
      assert.ok(Number(/tick (\d+)/.exec(await page.innerText(".step-time"))![1]) > 25);
      await chooseStart(page, "A new cluster");
      await pressKeys(page, "1t 2a 1a");
      assert.equal(await page.innerText(".ballots"), "votes ✓✓···");
      await pressKeys(page, "3a 1a");
      assert.equal((await readRoles(page))[0], "leader");
    });
  });

  test("three moves show that PreVote shortens the incident", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      async function sampleLongestSeconds(): Promise<number> {
        await pressButton(page, "Run 100 times");
        return Number(/longest ([\d.]+) s/.exec(await page.innerText(".spread"))![1]);
      }
      await chooseStart(page, "The incident's reboot");
      const without = await sampleLongestSeconds();
      await pressButton(page, "Turn PreVote on");
      assert.ok(2 * (await sampleLongestSeconds()) < without);
      const earlier = /Compare etcd-3\.1\.4\..* longest ([\d.]+) s/.exec(
        await page.innerText(".spread"),
      );
      assert.equal(Number(earlier?.[1]), without);
      assert.equal(await page.innerText(".histogram span:last-child"), `${earlier![1]} s`);
    });
  });
});

describe("the playground", () => {
  test("a branch with a switch saves as one page, which can go on and be saved again", async () => {
    const readRows = (page: Page) => page.locator(".rows li").allTextContents();
    let [html, rows] = ["", [""]];
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await chooseStart(page, "A split vote");
      await pressKeys(page, "2t 3t d v n");
      rows = await readRows(page);
      html = readFileSync(await saveFile(page, "Save page"), "utf8");
    });
    await withPage(html, { hash: "?from=mail" }, async ({ page }) => {
      assert.deepEqual(await readRows(page), rows);
      await pressKeys(page, "uuuuu");
      await page.reload();
      await page.waitForSelector("html[data-ready] .initial-state");
      await pressKeys(page, "2t");
      rows = await readRows(page);
      html = readFileSync(await saveFile(page, "Save page"), "utf8");
    });
    await withPage(html, {}, async ({ page }) => assert.deepEqual(await readRows(page), rows));
  });

  test("another lesson keeps the moves, and keys that are typed during a run all count", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await pressKeys(page, "1c");
      await chooseStart(page, "A new cluster");
      await waitForText(
        page,
        "[role=status]",
        /“A healthy cluster” again to return to your 1 move/,
      );
      await chooseStart(page, "A healthy cluster");
      assert.deepEqual(await readRoles(page), ["down", "follower", "follower"]);
      // Only promises settle between these keys, so no run can end before the last.
      await page.evaluate(async () => {
        for (const key of "SvS") {
          document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
          await Promise.resolve();
        }
      });
      await waitForText(page, ".spread", /Compare raft-basic\. Time to a stable leader/);
    });
  });

  test("? lists the keys, and neither the menu nor the step field keeps them", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await page.getByLabel("Start", { exact: true }).focus();
      await pressKeys(page, "2c");
      await page.keyboard.press("ArrowRight");
      assert.equal(await page.getByLabel("Start", { exact: true }).inputValue(), "0");
      await pressKeys(page, "g?");
      assert.match(await page.innerText(":popover-open"), /times out/);
      await assertAccessible(page);
      await page.keyboard.press("Escape");
      await pressKeys(page, "3c");
      assert.deepEqual(await readRoles(page), ["leader", "down", "down"]);
    });
  });

  test("every message ends at its receiver, whether it is lost or in flight", async () => {
    await withPage(await writePage("raft-basic --members 5"), {}, async ({ page }) => {
      await pressKeys(page, "5c 1r 4l");
      const ends = await page.$$eval(".drawing .arrow", (arrows) =>
        arrows.map((arrow) => {
          const findCenter = (element: Element): number => {
            const { left, right } = element.getBoundingClientRect();
            return (left + right) / 2;
          };
          const tip = findCenter(arrow.querySelector(".tip")!);
          const lane = [...document.querySelectorAll(".lane-heads b")].find(
            (head) => Math.abs(findCenter(head) - tip) < 25,
          );
          return `${arrow.classList[1]} ${lane?.textContent}`;
        }),
      );
      assert.deepEqual(ends, ["inFlight S2", "inFlight S3", "lost S4", "dropped S5"]);
    });
  });

  // At 150 %, a screen of 1366 × 768 has 911 × 512 CSS pixels.
  test.for([
    [1366, 768, "light"],
    [911, 512, "dark"],
  ] as const)(
    "the diagram, five logs and the moves fit in %i × %i",
    async ([width, height, scheme]) => {
      await withPage(await writePage("raft-basic"), { width, height, scheme }, async ({ page }) => {
        await chooseStart(page, "Figure 8, with the bug");
        await pressKeys(page, "1c 2l 3l 5t d");
        assert.deepEqual(await page.locator("tr:has(.conflict) th").allInnerTexts(), ["S1", "S5"]);
        for (const selector of [".timeline", ".member-logs", ".parties", ".what-if"]) {
          const box = (await page.locator(selector).first().boundingBox())!;
          assert.ok(box.y >= 0 && box.y + box.height <= height + 1, selector);
        }
        assert.ok((await page.locator(".timeline").boundingBox())!.height > height / 2);
        await assertAccessible(page, scheme);
      });
    },
  );

  test("a scenario opens on a phone, with the requests that it allows", async () => {
    await withPage(
      await writePage("etcd-3.6 --scenario reads"),
      { width: 390 },
      async ({ page }) => {
        await pressButton(page, "mn-0 gets a read");
        await pressKeys(page, "d");
        await waitForText(page, ".row", /read index/);
        assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390);
        await saveAndReplay(page);
      },
    );
  });

  test("the page of a module says that it contains the code, and runs it", async () => {
    const file = "checker/examples/variants/backoff.variant.ts";
    await withPage(await writePage(file), {}, async ({ page }) => {
      await waitForText(page, ".subtitle", /contains the module’s code/);
      await pressKeys(page, "1c 2t 3t d");
      await saveAndReplay(page, "--variant", file);
    });
  });

  test.for([
    [["--members", "8"], /--members/],
    [["--scenario", "figure-8", "--members", "2"], /requires 3 to 7/],
    [["etcd-9"], /unknown variant/],
  ] as const)("play %j is a usage error", async ([args, message]) => {
    const { code, err } = await runQuorate("play", ...args);
    assert.equal(code, 2);
    assert.match(err, message);
  });
});
