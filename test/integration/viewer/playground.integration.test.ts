/** Gives a teacher's lessons in the page of `quorate play`, in Chromium. */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { memoize } from "es-toolkit";
import type { Page } from "playwright-core";
import { afterAll, afterEach, describe, expect, test } from "vitest";

import { extendedTest } from "#test/support/suite.ts";
import type { Trace } from "#traces/format/documents.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { assertAccessible, assertInView, saveAndReplay, saveFile, withPage } from "./assertions.ts";
import {
  branchAfter,
  closeBrowser,
  pressButton,
  pressKeys,
  readShownStep,
  stopClock,
  waitForText,
} from "./browser.ts";
import { findCase } from "#test/support/corpus.ts";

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
  expect(code, err).toBe(0);
  expect(out.startsWith(`Open ${file} in a browser.`)).toBe(true);
  const html = readFileSync(file, "utf8");
  rmSync(directory, { recursive: true });
  return html;
});

const chooseStart = (page: Page, label: string) =>
  page.getByLabel("Lesson").selectOption({ label });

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
    .locator(".state")
    .first()
    .locator("tbody tr:first-child td")
    .evaluateAll((cells) => cells.map((cell) => (cell.querySelector("ins") ?? cell).textContent));

afterAll(closeBrowser);

extendedTest("without a variant, the page opens on the cluster of the incident", async () => {
  await withPage(await writePage(""), {}, async ({ page }) => {
    await waitForText(page, "h1", /etcd-3\.1\.4/);
    expect(await page.innerText("body")).toContain("(mn-1) has just rebooted");
    await chooseStart(page, "1. A first election");
    await waitForText(page, "body", /raft-basic/);
  });
});

describe("time runs", () => {
  // All pages of a browser share the stopped clock.
  afterEach(closeBrowser);

  /** Moves the clock until the page shows a row. Random timeouts decide how long that takes. */
  async function playUntil(page: Page, text: RegExp): Promise<void> {
    for (
      let seconds = 0;
      (await page.locator(".row", { hasText: text }).count()) === 0;
      seconds += 1
    ) {
      expect(seconds, `no row matches ${text}`).toBeLessThan(200);
      await page.clock.runFor(1000);
      await readShownStep(page);
    }
  }

  extendedTest.for([
    [1366, 768],
    [390, 844],
  ] as const)(
    "a crashed leader is replaced without another click, at %i × %i",
    async ([width, height]) => {
      await withPage(
        await writePage("raft-basic"),
        { width, height, hasMotion: true },
        async ({ page }) => {
          await page.clock.runFor(2000);
          expect(await page.locator(".packet").count()).toBeGreaterThan(0);
          expect((await page.locator(".timeline").boundingBox())!.height).toBeGreaterThan(
            0.6 * height,
          );
          const beforeCrash = await readShownStep(page);
          await page.getByLabel("Moves of S1").click();
          await page.getByRole("button", { name: "crashes" }).click();
          await page.clock.runFor(2500);
          expect(await page.locator(".timer").nth(1).innerText()).toMatch(/^[4-7]/);
          await playUntil(page, /is elected/);
          expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);

          const saved = await saveFile(page, "Save trace");
          const { steps } = JSON.parse(readFileSync(saved, "utf8")) as Trace;
          expect(steps).toHaveLength(await readShownStep(page));
          expect((await runQuorate("replay", saved)).code).toBe(0);

          await pressButton(page, "Undo");
          await page.clock.runFor(2000);
          expect(await readShownStep(page)).toBe(beforeCrash);
          expect(await readRoles(page)).toStrictEqual(["leader", "follower", "follower"]);
        },
      );
    },
  );

  extendedTest(
    "the speed scales time, and a move is shown step by step even while it is paused",
    async () => {
      await withPage(await writePage("raft-basic"), { hasMotion: true }, async ({ page }) => {
        const readTick = async () =>
          Number(/tick (\d+)/.exec(await page.innerText(".step-time"))![1]);
        await page.clock.runFor(4000);
        expect(await readTick()).toBe(10);
        await page.getByLabel("Speed").selectOption("4");
        await page.clock.runFor(4300);
        expect(await readTick()).toBe(50);
        await pressKeys(page, "P 1c 2t");
        expect(await readRoles(page)).toStrictEqual(["down", "follower", "follower"]);
        await page.clock.runFor(60_000);
        expect(await readRoles(page)).toStrictEqual(["down", "candidate", "follower"]);
      });
    },
  );

  extendedTest(
    "with reduced motion it starts paused, and Play still advances the model",
    async () => {
      await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
        expect([await page.innerText(".play"), await readShownStep(page)]).toStrictEqual([
          "Play",
          0,
        ]);
        await stopClock(page);
        await pressKeys(page, "1c P");
        await playUntil(page, /is elected/);
      });
    },
  );

  extendedTest(
    "a page that is left running pauses at its limit, says so, and still saves",
    async () => {
      await withPage(
        await writePage("raft-basic --members 7"),
        { hasMotion: true },
        async ({ page }) => {
          // Each selection beyond the last step makes Play compute its next stretch.
          while ((await page.innerText("[role=status]")) === "") {
            await page.evaluate(() => {
              history.replaceState(null, "", "#step=99999");
              dispatchEvent(new Event("hashchange"));
            });
            await pressKeys(page, "P");
          }
          expect(await page.innerText("[role=status]")).toMatch(
            /^Paused\..* limit of 10,000 steps/,
          );
          expect(await page.locator("*").count()).toBeLessThan(2000);
          await pressKeys(page, "1c");
          expect((await readRoles(page))[0]).toBe("down");
          await saveAndReplay(page);
          await pressButton(page, "Start over");
          expect(await readShownStep(page)).toBe(0);
        },
      );
    },
  );

  extendedTest(
    "a module's own messages and notices are played, and its inputs are offered",
    async () => {
      const file = findCase("quiesce-ok.mjs");
      await withPage(await writePage(file), { hasMotion: true }, async ({ page }) => {
        await page.clock.runFor(2000);
        await pressButton(page, "receives nodeDown about S3", "S2");
        await pressKeys(page, "1c");
        await playUntil(page, /is elected/);
        await saveAndReplay(page, "--variant", file);
      });
    },
  );

  extendedTest(
    "Next plays a step of a lesson and waits, and Undo returns to the step before",
    async () => {
      await withPage(await writePage("raft-basic"), { hasMotion: true }, async ({ page }) => {
        await chooseStart(page, "7. Figure 8, with the bug");
        await pressKeys(page, "nnn");
        expect(await page.innerText("header")).not.toMatch(/violates/);
        await playUntil(page, /violates LeaderCompleteness/);
        await page.clock.runFor(60_000);
        expect(await page.innerText("header")).toMatch(/violates StateMachineSafety/);
        expect(await page.innerText(".play")).toBe("Play");
        await assertInView(page, "[aria-current] .description");
        await pressKeys(page, "u");
        expect(await page.innerText(".lesson")).toMatch(/^Step 2 of 3/);
        await pressKeys(page, "2c");
        expect(await page.innerText(".lesson")).toMatch(/Next returns to the lesson/);
        await pressKeys(page, "n");
        expect((await readRoles(page))[1]).toBe("follower");
      });
    },
  );
});

describe("a move of several steps is completed", () => {
  afterEach(closeBrowser);
  const partition = /Partition: S1, S2 \| S3, S4, S5/;
  const withSplit = async (keys: string, act: (page: Page) => Promise<void>) =>
    withPage(await writePage("raft-basic --members 5"), { hasMotion: true }, async ({ page }) => {
      await page.clock.runFor(1000);
      if (keys.startsWith("n")) await chooseStart(page, "4. A leader in the minority");
      await pressKeys(page, keys);
      await act(page);
    });

  extendedTest.for([
    ["the next move", "1m2mp 1r"],
    ["a move after Pause", "1m2mp P 1r"],
    ["a move that is undone", "1m2mp 3c u 1r"],
    ["a move during a lesson's step", "n 1r"],
  ] as const)("before %s", async ([, keys]) => {
    await withSplit(keys, async (page) => {
      await pressKeys(page, "d");
      await page.clock.runFor(4000);
      expect(await page.innerText(".moment")).toMatch(partition);
      expect((await readLogs(page)).slice(0, 3)).toStrictEqual(["1* 1", "1* 1", "1*"]);
    });
  });

  extendedTest("in a saved trace, and in the link", async () => {
    await withSplit("1m2mp P", async (page) => {
      expect(await page.innerText(".moment")).not.toMatch(partition);
      const saved = await saveFile(page, "Save trace");
      const { steps } = JSON.parse(readFileSync(saved, "utf8")) as Trace;
      expect(steps.filter(({ action }) => action.kind === "cut")).toHaveLength(6);
      await page.reload();
      await page.waitForSelector("html[data-ready]");
      await page.keyboard.press("End");
      expect(await page.innerText(".moment")).toMatch(partition);
    });
  });
});

describe("a teacher's lessons", () => {
  /** Presses Next until the conclusion, and returns it. */
  async function conclude(page: Page): Promise<string> {
    while (!(await page.innerText(".lesson")).startsWith("Conclusion")) {
      await pressButton(page, "Next");
      await readShownStep(page);
    }
    return await page.innerText(".lesson");
  }

  extendedTest("the incident's lesson shows the log's two loops, and then PreVote", async () => {
    await withPage(
      await writePage("raft-basic"),
      { width: 1366, height: 768 },
      async ({ page }) => {
        await chooseStart(page, "5. The incident");
        await pressKeys(page, "nn");
        await waitForText(page, ".row", /ignore it \(lease\)/);
        await assertInView(page, ".row:has-text('of term 154, steps down') .description");
        await pressKeys(page, "n");
        expect(await page.locator(".reset").count()).toBe(2);
        const conclusion = await conclude(page);
        expect(conclusion).toMatch(
          /In etcd-3.1.4, .* 9 election rounds[^]*prevote, .* 1 election round/,
        );
        await page.waitForSelector(".tail-plot");
        const samples = await page.locator(".spread > div").allInnerTexts();
        const [without, withPreVote] = samples.map((text) =>
          Number(/longest ([\d.]+)\ss/.exec(text)![1]),
        );
        expect(2 * withPreVote!).toBeLessThan(without!);
        // Both curves share an axis, and each ends at its longest run.
        const [long, short] = await page.$$eval("polyline.curve", (all) =>
          all.map((each) => (each as SVGPolylineElement).getBBox().width),
        );
        expect(Math.abs(short! / long! - withPreVote! / without!)).toBeLessThan(0.02);
        await assertAccessible(page);
        await saveAndReplay(page);
      },
    );
  });

  extendedTest.for([
    ["2. A leader crashes", 17, "2t"],
    ["3. A split vote", 10, "1c"],
  ] as const)("a move withdraws the conclusion of %s", async ([title, step, keys]) => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await chooseStart(page, title);
      const conclusion = await conclude(page);
      await branchAfter(page, step);
      await pressKeys(page, keys);
      expect(await page.innerText(".lesson")).toMatch(/^You have taken over[^]*Next$/);
      await pressButton(page, "Next");
      expect(await page.innerText(".lesson")).toBe(conclusion);
    });
  });

  extendedTest(
    "Undo returns from a run of the incident's lesson's sample to its conclusion",
    async () => {
      await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
        await chooseStart(page, "5. The incident");
        const [conclusion, end] = [await conclude(page), await readShownStep(page)];
        for (const [i, variant] of ["etcd-3.1.4", "etcd-3.4+prevote"].entries()) {
          await page.getByRole("button", { name: "Show the longest" }).nth(i).click();
          expect(await page.innerText("h1")).toBe(`Playground: ${variant}`);
          await pressButton(page, "Undo");
          expect(await page.innerText(".lesson")).toBe(conclusion);
          expect(await readShownStep(page)).toBe(end);
        }
      });
    },
  );

  extendedTest.for([
    [1366, 768],
    [390, 844],
  ] as const)(
    "the incident's lesson keeps its events in view at %i × %i",
    async ([width, height]) => {
      await withPage(await writePage("raft-basic"), { width, height }, async ({ page }) => {
        await chooseStart(page, "5. The incident");
        await pressKeys(page, "nnnn");
        expect(await page.innerText("[aria-current]")).toMatch(/is elected/);
        await pressKeys(page, "n");
        await assertInView(page, ".row:has-text('pre-vote') .description");
        await conclude(page);
        await page.waitForSelector(".tail-plot");
        const box = (await page.locator(".timeline").boundingBox())!;
        expect(Math.min(box.height, height - box.y)).toBeGreaterThan(0.6 * height);
      });
    },
  );

  extendedTest.for(["raft-basic", "etcd-3.6"])(
    "the other lessons reach their conclusions in %s",
    async (variant) => {
      await withPage(await writePage(variant), {}, async ({ page }) => {
        for (const [title, expected] of [
          ["2. A leader crashes", /S[23] won term/],
          ["1. A first election", /S1 won term/],
          ["3. A split vote", /The vote split.* S[23] won term 3/],
          ["4. A leader in the minority", /A minority .* overwritten on S1 and S2\. Nobody had/],
          [
            "6. Figure 8",
            /No, it is not safe\. A majority .* overwritten on S2 and S3\. Nobody had committed it\.\n/,
          ],
          ["7. Figure 8, with the bug", /S1 had committed it.* violates LeaderCompleteness/],
        ] as const) {
          await chooseStart(page, title);
          const conclusion = await conclude(page);
          expect(conclusion).toMatch(expected);
          expect(conclusion).not.toMatch(/ends the lesson early/);
          await saveAndReplay(page);
        }
      });
    },
  );

  extendedTest(
    "a conclusion follows the run: a leader that commits with a minority is unsafe",
    async () => {
      await withPage(await writePage("mutant:minority-quorum"), {}, async ({ page }) => {
        await chooseStart(page, "4. A leader in the minority");
        expect(await conclude(page)).toMatch(/The run violates/);
      });
    },
  );

  test("a split vote takes three moves by hand", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await chooseStart(page, "3. A split vote");
      await pressButton(page, "times out", "S2");
      await pressButton(page, "times out", "S3");
      await pressButton(page, "Deliver everything");
      expect(await readRoles(page)).toStrictEqual(["down", "candidate", "candidate"]);
      await waitForText(page, ".row", /S3 rejects .*\(already voted for itself\)/);
      expect(await page.locator(".marker").count()).toBe(0);
      expect(await page.innerText(".subtitle")).toMatch(/Network: .*1 tick/);
      await saveAndReplay(page);
    });
  });

  extendedTest("the keys split off a minority, whose leader cannot commit", async () => {
    await withPage(await writePage("raft-basic --members 5"), {}, async ({ page }) => {
      await pressKeys(page, "1m 2m p 1r 3t d");
      expect(await readLogs(page)).toStrictEqual(["1* 1", "1* 1", "1* 2*", "1* 2*", "1* 2*"]);
      expect(await page.innerText(".moment")).toMatch(/Partition: S1, S2 \| S3, S4, S5/);
      expect(await page.locator(".timer").nth(2).innerText()).toBe("leader");
      expect(await page.locator(".drawing .wall").count()).toBe(1);
      await pressKeys(page, "h");
      expect(await page.innerText(".moment")).not.toMatch(/Partition/);
    });
  });

  extendedTest(
    "in Figure 8, S5 cannot win if entry 3 arrives, and votes are counted one by one",
    async () => {
      await withPage(await writePage("raft-basic --members 5"), {}, async ({ page }) => {
        await chooseStart(page, "6. Figure 8");
        expect(await readLogs(page)).toStrictEqual(["1* 2 4", "1* 2", "1* 2", "1*", "1* 3"]);
        await pressKeys(page, "1c 2a 3a 5t d");
        expect(await readLogs(page)).toStrictEqual(["1* 2 4", "1* 2 4", "1* 2 4", "1*", "1* 3"]);
        await chooseStart(page, "1. A first election");
        await pressKeys(page, "1t 2a 1a");
        expect(await page.innerText(".ballots")).toBe("votes ✓✓···");
        await pressKeys(page, "3a 1a");
        expect((await readRoles(page))[0]).toBe("leader");
      });
    },
  );

  extendedTest("a comparison has a curve for each variant, and shows its longest run", async () => {
    await withPage(await writePage("raft-basic --members 5"), {}, async ({ page }) => {
      await pressKeys(page, "1c s");
      await waitForText(page, ".row", /is elected/);
      expect(await page.locator(".tail-plot polyline").count()).toBe(2);
      await assertInView(page, "[aria-current] .description");
      await pressButton(page, "Close");
      expect(await page.locator(".spread").count()).toBe(0);
    });
  });

  extendedTest(
    "a comparison under a stable leader has no run to show, and a move closes it",
    async () => {
      await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
        await pressKeys(page, "s");
        await waitForText(page, ".spread div", /./);
        expect(await page.innerText(".spread")).toMatch(/Crash the leader first/);
        expect(await page.locator(".spread button").allInnerTexts()).toStrictEqual(["Close"]);
        await pressKeys(page, "1c");
        expect(await page.locator(".spread").count()).toBe(0);
      });
    },
  );
});

describe("the playground", () => {
  test("the first screen has large logs, and a folded table that stays open once opened", async () => {
    await withPage(
      await writePage("raft-basic"),
      { width: 1366, height: 768 },
      async ({ page }) => {
        expect(await page.isVisible(".state")).toBe(false);
        expect((await page.locator(".entry").first().boundingBox())!.height).toBeGreaterThan(30);
        await page.getByText("State of each member").click();
        await pressKeys(page, "1c");
        expect(await page.isVisible(".state")).toBe(true);
      },
    );
  });

  extendedTest(
    "an election among five stays in view while its leader appends and idles",
    async () => {
      const html = await writePage("raft-basic --members 5");
      await withPage(html, { width: 1366, height: 768 }, async ({ page }) => {
        await pressKeys(page, "n nnn n nnn");
        expect(await page.innerText("[aria-current]")).toMatch(/ticks pass/);
        await assertInView(page, ".row:has-text('is elected') .description");
      });
    },
  );

  test("replay tells the events of a saved run, and no budgets", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await pressKeys(page, "1c 2t d");
      const out = await saveAndReplay(page);
      expect(out).toMatch(/S1 crashes[^]*S2 campaigns/);
      expect(out).not.toMatch(/\d{4} crashes/);
    });
  });

  extendedTest(
    "a branch with a switch saves as one page, which can go on and be saved again",
    async () => {
      const readRows = (page: Page) => page.locator(".rows li").allTextContents();
      let [html, rows] = ["", [""]];
      await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
        await chooseStart(page, "3. A split vote");
        await pressKeys(page, "2t 3t d v 2t");
        rows = await readRows(page);
        html = readFileSync(await saveFile(page, "Save page"), "utf8");
      });
      await withPage(html, { hash: "?from=mail" }, async ({ page }) => {
        expect(await readRows(page)).toStrictEqual(rows);
        await pressKeys(page, "uuuuu");
        await page.reload();
        await page.waitForSelector("html[data-ready]");
        expect(await readShownStep(page)).toBe(0);
        await pressKeys(page, "2t");
        rows = await readRows(page);
        html = readFileSync(await saveFile(page, "Save page"), "utf8");
      });
      await withPage(html, {}, async ({ page }) =>
        expect(await readRows(page)).toStrictEqual(rows),
      );
    },
  );

  extendedTest(
    "a switch saves as a trace, unless an earlier step differs in the new variant",
    async () => {
      await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
        await pressKeys(page, "1r d 1c v 2t d");
        expect(await saveAndReplay(page)).toMatch(/prevote/);
        await pressKeys(page, "v");
        await pressButton(page, "Save trace");
        await waitForText(page, "[role=status]", /one variant, and step \d+ differs in raft-basic/);
      });
    },
  );

  test("the arrow keys go through a member's menu, and a leader's has no timeout", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await page.getByLabel("Moves of S1").press("Enter");
      expect(await page.innerText(":popover-open")).not.toMatch(/times out/);
      for (const key of ["ArrowDown", "ArrowDown", "ArrowUp", "Enter"])
        await page.keyboard.press(key);
      expect((await readRoles(page))[0]).toBe("down");
    });
  });

  test("only a digit underlines a member, and the legend has no term's color", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      expect(await page.locator(".chosen").count()).toBe(0);
      await pressKeys(page, "2r");
      expect(await page.locator(".head:has(.chosen) b").innerText()).toBe("S2");
      await page.waitForSelector(".legend .band");
      expect(await page.locator(".legend [class*=term-]").count()).toBe(0);
    });
  });

  test("on a phone, five lanes and the text each have room", async () => {
    await withPage(await writePage("raft-basic --members 5"), { width: 390 }, async ({ page }) => {
      await pressKeys(page, "1c 2t d");
      const locate = (selector: string) =>
        page.$$eval(selector, (all) =>
          all.map((each) => each.getBoundingClientRect().toJSON() as DOMRect),
        );
      const [heads, badges] = [await locate(".head"), await locate(".head .term-chip")];
      expect(heads.at(-1)!.right - heads[0]!.left).toBeGreaterThan(390 / 2);
      expect(badges.slice(1).every(({ left }, i) => left > badges[i]!.right)).toBe(true);
      expect((await page.locator(".row > a").first().boundingBox())!.width).toBeGreaterThan(300);
    });
  });

  test("another lesson keeps the moves", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await pressKeys(page, "1c");
      await chooseStart(page, "1. A first election");
      await chooseStart(page, "Free play");
      expect(await readRoles(page)).toStrictEqual(["down", "follower", "follower"]);
    });
  });

  extendedTest("? lists the keys, and neither the menu nor the step field keeps them", async () => {
    await withPage(await writePage("raft-basic"), {}, async ({ page }) => {
      await page.getByLabel("Lesson").focus();
      await pressKeys(page, "2c");
      await page.keyboard.press("ArrowRight");
      expect(await page.getByLabel("Lesson").inputValue()).toBe("0");
      await pressKeys(page, "g?");
      expect(await page.isVisible("#help")).toBe(true);
      expect(await page.innerText(":popover-open")).toMatch(/times out/);
      await assertAccessible(page);
      await page.keyboard.press("Escape");
      await pressKeys(page, "3c");
      expect(await readRoles(page)).toStrictEqual(["leader", "down", "down"]);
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
      expect(ends).toStrictEqual(["inFlight S2", "inFlight S3", "lost S4", "dropped S5"]);
    });
  });

  // At 150 %, a screen of 1366 × 768 has 911 × 512 CSS pixels.
  extendedTest.for([
    [1366, 768, "light"],
    [911, 512, "dark"],
  ] as const)(
    "the diagram, five logs and the controls fit in %i × %i",
    async ([width, height, scheme]) => {
      await withPage(await writePage("raft-basic"), { width, height, scheme }, async ({ page }) => {
        await chooseStart(page, "7. Figure 8, with the bug");
        await pressKeys(page, "1c 2l 3l 5t d");
        expect(await page.locator("tr:has(.conflict) th").allInnerTexts()).toStrictEqual([
          "S1",
          "S5",
        ]);
        for (const selector of [".timeline", ".member-logs", ".involved-members", ".toolbar"]) {
          const box = (await page.locator(selector).first().boundingBox())!;
          expect(box.y >= 0 && box.y + box.height <= height + 1, selector).toBe(true);
        }
        expect((await page.locator(".timeline").boundingBox())!.height).toBeGreaterThan(height / 2);
        await assertAccessible(page, scheme);
      });
    },
  );

  test("a scenario opens on a phone, with the requests that it allows", async () => {
    await withPage(
      await writePage("etcd-3.6 --scenario reads"),
      { width: 390 },
      async ({ page }) => {
        await pressButton(page, "receives a read", "mn-0");
        await pressKeys(page, "d");
        await waitForText(page, ".row", /read index/);
        expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
        await saveAndReplay(page);
      },
    );
  });

  extendedTest("the page of a module says that it contains the code, and runs it", async () => {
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
    expect(code).toBe(2);
    expect(err).toMatch(message);
  });
});
