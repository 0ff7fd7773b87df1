/** Tests that a FAIL or an UNKNOWN shows what matters, and claims no more than what happened. */

import { join } from "node:path";

import { describe, expect, test } from "vitest";

import { check } from "#checker/api.ts";
import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import { chooseHint } from "#checker/cli/output/hints.ts";
import { checkOnThisThread } from "#checker/library/check-variant.ts";
import { formatCounterexampleTable } from "#checker/model-check/methods/counterexample-table.ts";
import { buildRow, livelock, mine } from "#test/checker/model-check/check/report/rows.ts";
import { checkPart, edit } from "#test/checker/model-check/modules/designs.support.ts";
import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { slowTest } from "#test/support/suite.ts";

const paperRaft = join(repositoryRoot, "checker/examples/paper-raft.mjs");

const writeStep = (body: string, fields = 'extends: "etcd-3.6"') =>
  writeFile(`import { ignore, isMessage, send, update } from "quorate";
    export const variant = { ${fields}, step(node, input, rules, base) { ${body} } };`);

const listDifferenceRows = (lines: readonly string[]) =>
  lines.filter((line) => /^ +\* /.test(line)).map((line) => line.replace(/^[^:]*: /, ""));

describe("the table of a counterexample", () => {
  slowTest("marks only the steps of a port that believe or claim more than the base", async () => {
    const trustsOwnLog = edit(
      "peer.match : index }",
      "peer.match : lastEntry(result.node).index }",
      paperRaft,
    );
    const { culprit } = await checkPart(trustsOwnLog, { row: "random-faults", quick: true });

    const rows = listDifferenceRows(formatCounterexampleTable(culprit!.trace!));
    expect(rows.at(-1)).toMatch(/^commit is \d/);
    expect(rows.join()).not.toMatch(/MsgApp to|recentActive|next/);
    expect(formatCounterexampleTable(culprit!.trace!, true).join()).toContain("recentActive");
  });

  slowTest("leaves a module's own state to --verbose if it changes in every step", async () => {
    const file = writeStep(
      `const result = update(base(node, input, rules), { own: { isOdd: !node.own.isOdd } });
       return result.node.role === "leader" && node.role !== "leader" ? update(result, { vote: (node.id % 3) + 1 }) : result;`,
      'extends: "etcd-3.6", own: { isOdd: false }, init: () => ({})',
    );
    const { culprit } = await checkPart(file, {
      scenario: "bootstrap",
      property: "VoteOncePerTerm",
    });

    expect(listDifferenceRows(formatCounterexampleTable(culprit!.trace!))).toEqual([
      expect.stringMatching(/^vote is /),
    ]);
    expect(formatCounterexampleTable(culprit!.trace!, true).join()).toContain(
      "custom state becomes",
    );
  });

  const refused = {
    name: "NeverRefused",
    description: "No member records a refusal.",
    checkState: ({
      members,
    }: {
      members: readonly { votes: readonly { granted: boolean }[] }[];
    }) => (members.some(({ votes }) => votes.some(({ granted }) => !granted)) ? "one does" : null),
  };
  const tellRefusal = async (step: string) => {
    const options = { scenario: "rejoin", property: refused };
    const { traces } = await check(writeStep(step, 'extends: "raft-basic"'), options);
    return traces["NeverRefused"]!.events.map(({ text }) => text).join();
  };
  const isRequest = 'isMessage(input, "MsgVote")';

  slowTest("gives etcd's reason for a refusal only if etcd's rules have refused", async () => {
    const passOn = "const result = base(node, input, rules);";
    expect(await tellRefusal(`${passOn} return result;`)).toContain("(stale log)");

    const sameAnswer = `if (!${isRequest}) return base(node, input, rules);
      const { from, term } = input.message;
      const follower = update(ignore(node), node.role === "leader" ? {} : { term: Math.max(term, node.term) });
      return send(follower, from, "MsgVoteResp", { reject: true, term });`;
    const story = await tellRefusal(sameAnswer);
    expect(story).toContain("reject");
    expect(story).not.toContain("stale log");
  });
});

slowTest("a search that loses track of a distance names the member and the field", async () => {
  const backByOne = edit("Math.min(index, rejectHint + 1)", "index", paperRaft);
  const part = { scenario: "rejoin", electionTick: 3, property: "EventuallyStableLeader" };
  const { culprit } = await checkPart(backByOne, part);

  expect(culprit!.reason).toMatch(/loses track of MsgApp\.index at \w+-\d/);
  expect(culprit!.trace!.claim.kind).toBe("walk");
  expect(culprit!.trace!.steps.at(-1)!.action).toMatchObject({ message: { reject: true } });
});

describe("a user's scenario that is too large", () => {
  const member = { term: 1, commit: 1, log: [{ term: 1, last: 1 }] };
  const cluster = [
    { name: "a", role: "leader", ...member },
    { name: "b", ...member },
    { name: "c", ...member },
  ];
  const isolatedLeader = { electionTick: 12, broken: ["a--b", "a--c"], cluster };
  const scenario = writeFile(JSON.stringify(isolatedLeader), "slow-timers.json");
  const ask = (variant: string, property: string) =>
    checkOnThisThread(variant, { scenario, properties: [property], maxStates: 3000 });

  slowTest("stays unknown if it passes with the shortest timeout, and says so", async () => {
    const row = await ask("etcd-3.6", "ElectionRounds");
    const screen = formatCheckOutput([row], { elapsedMs: 0 });
    expect(screen).toMatch(/^UNKNOWN/);
    expect(chooseHint(row)).toMatch(/--election-tick 3 .* ElectionRounds holds/);
  });

  slowTest("fails if it does with that timeout, which the first line names", async () => {
    const neverWins = writeStep(
      'return rules.electionTick === 3 && isMessage(input, "MsgVoteResp") ? ignore(node) : base(node, input, rules);',
    );
    const screen = formatCheckOutput([await ask(neverWins, "ElectionRounds")], { elapsedMs: 0 });
    expect(screen.split("\n\n")[0]).toMatch(/^FAIL[^]*election-tick=3/);
  });
});

test.for([
  ["etcd-3.4", "etcd-3.6"],
  ["etcd-3.6+no-prevote", "raft-basic+paper-timer"],
  ["raft-basic", "raft-basic+paper-timer"],
])(
  "a module on %s is advised to extend %s, which needs no feature that it lacks",
  ([base, cured]) => {
    const variant = resolveVariant(
      writeStep("return base(node, input, rules);", `extends: "${base}"`),
    );
    const row = buildRow(mine, [livelock]);
    const request = { ...row.request, variant };
    const baseFailure = { base: base!, when: "sameActions" } as const;
    expect(chooseHint({ ...row, request, baseFailure })).toContain(`such as ${cured}.`);
  },
);
