/** Tests that the first screen of a counterexample's page shows why it is a violation, in Chromium. */

import type { Page } from "playwright-core";
import { afterAll, expect, test } from "vitest";

import type { UserProperty } from "#checker/api.ts";
import { extendedTest } from "#test/support/suite.ts";
import type { Trace } from "#traces/format/documents.ts";
import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { findViolation } from "#test/traces/render/counterexamples.ts";
import { assertAccessible, withPage } from "./assertions.ts";
import { closeBrowser } from "./browser.ts";

afterAll(closeBrowser);

const withFirstScreen = async (trace: Trace, act: (page: Page) => Promise<void>) =>
  await withPage(await renderTracePage(trace), { width: 1280, height: 720 }, ({ page }) =>
    act(page),
  );

/** Returns the text of each matching element that nothing hides, without scrolling. */
const readVisible = (page: Page, selector: string): Promise<string[]> =>
  page.$$eval(selector, (elements) =>
    elements
      .filter((element) => {
        const { left, right, bottom } = element.getBoundingClientRect();
        return element.contains(document.elementFromPoint((left + right) / 2, bottom - 3));
      })
      .map((element) => (element as HTMLElement).innerText.replaceAll(/\s+/g, " ").trim()),
  );

extendedTest(
  "conflicting entries, the votes and each view of the membership precede the difference",
  async () => {
    const model = "mutant:reconfigures-before-committing competing-changes";
    await withFirstScreen(await findViolation(model, "LeaderCompleteness"), async (page) => {
      expect(await readVisible(page, ".conflict")).toStrictEqual(["1 remove mn-1", "2"]);
      expect(await readVisible(page, ".votes")).toStrictEqual([
        "Votes:mn-0mn-3 of the voters mn-0, mn-3, sn-2",
      ]);
      expect(await readVisible(page, ".views dt")).toStrictEqual([
        "mn-0 sees",
        "mn-1 and sn-2 see",
        "mn-3 sees",
      ]);
      expect(await readVisible(page, ".differences tr")).toContain(
        "index of the pending change 3 2",
      );
      expect(await page.innerText(".differences")).toMatch(
        /changes in the log\s+remove mn-0\s+none/,
      );
      const readTip = (answer: string) =>
        page.locator(`.drawing .${answer} .tip`).last().getAttribute("d");
      expect(await readTip("granted")).not.toBe(await readTip("rejected"));
      await assertAccessible(page);
    });
  },
);

extendedTest("an entry that was committed and then forgotten has a row of its own", async () => {
  const trace = await findViolation("amnesia.mjs restarted-pair.json", "StateMachineSafety");
  await withFirstScreen(trace, async (page) => {
    expect(await readVisible(page, "tr:has(.conflict) th")).toStrictEqual(["a", "b, earlier"]);
    await page.keyboard.press("Home");
    expect(await page.locator(".involved-members").count()).toBe(1);
  });
});

extendedTest("a branch with five members shows two leaders, and who voted for both", async () => {
  const trace = await findViolation("mutant:two-votes-in-one-term bootstrap", "ElectionRounds:0", {
    members: 5,
  });
  await withFirstScreen(trace, async (page) => {
    for (const key of ["g", "0", "Enter", ..."1t2td"]) await page.keyboard.press(key);
    expect(await readVisible(page, ".vote")).toStrictEqual([
      ...["mn-0, for both", "sn-4, for both", "mn-3"],
      ...["mn-1", "sn-4, for both", "mn-0, for both"],
    ]);
  });
});

test("a user's invariant shows the state, in which a learner is not a follower", async () => {
  const property: UserProperty = {
    name: "NoLearnerCommits",
    description: "",
    checkState: ({ members }) =>
      members.some(({ name, log, commit }) =>
        log.runs.some(
          ({ change, last }) =>
            change?.kind === "addLearner" && change.member === name && last <= commit,
        ),
      )
        ? "a learner commits its own addition"
        : null,
  };
  const trace = await findViolation("etcd-3.6 learner.json", property);
  await withFirstScreen(trace, async (page) => {
    expect((await readVisible(page, ".state tbody tr"))[0]!).toMatch(/^role .*learner/);
    expect((await readVisible(page, ".views dd")).join()).toMatch(/; learners c/);
    expect(await page.innerText(".lane-heads")).toMatch(/learner/);
    expect(await page.locator(".drawing .band.learner").count()).toBe(1);
  });
});
