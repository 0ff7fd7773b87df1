/** Tests correct code that a check must not fail, each beside a broken twin that it must. */

import { join } from "node:path";

import { describe, expect, test } from "vitest";

import { findComparison } from "#checker/model-check/check/report/comparison.ts";
import { checkPart, edit } from "#test/checker/model-check/modules/designs.support.ts";
import { writeFile } from "#test/checker/model-check/modules/modules.support.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

const paperRaft = join(repositoryRoot, "checker/examples/paper-raft.mjs");

describe("a leader that appends no empty entry", () => {
  const figure2 = findCase("figure-2");
  const recovery = { row: "after-faults", quick: true, scale: 0.2 };

  slowTest("need not commit the entries of earlier terms", async () => {
    expect((await checkPart(figure2, recovery)).found).toBe("pass");
  });

  slowTest("must still replicate them", async () => {
    const waitsForWrite = edit(
      "  if (missing.length === 0) return result;",
      "  if (missing.at(-1)?.term !== result.node.term) return result;",
      figure2,
    );
    const { culprit } = await checkPart(waitsForWrite, recovery);
    expect(culprit).toMatchObject({ verdict: "violated", property: "EventuallyRecovers" });
  });
});

test.for([
  [
    "appendEntries(node, index, [{ term: 0, last: index + 1 }])",
    "term of each run must be at least 1",
  ],
  [
    "{ ...node.log, runs: [...node.log.runs, { term: 0, last: index + 1 }] }",
    "entry has the term 0",
  ],
] as const)("an entry with the term 0 is a mistake of the module: %s", async ([log, error]) => {
  const file = edit(
    "appendEntries(node, index, [{ term: node.term, last: index + 1 }])",
    log,
    paperRaft,
  );
  const part = { scenario: "bootstrap", members: 2, proposals: 1, property: "LogMatching" };
  await expect(checkPart(file, part)).rejects.toThrow(error);
});

describe("a library that counts each granted vote, whoever has sent it", () => {
  const writeCounter = (unsupported: string[], votesPerAnswer = 1) =>
    writeFile(`import { andThen, ignore, isMessage } from "quorate";
      export const variant = {
        extends: "raft-basic+paper-timer",
        unsupported: ${JSON.stringify(["membership", ...unsupported])},
        step(node, input, rules, base) {
          if (!isMessage(input, "MsgVoteResp") || input.message.reject) return base(node, input, rules);
          const count = (each) => {
            const from = rules.members.find((id) => each.votes.every((vote) => vote.from !== id));
            return base(each, { ...input, message: { ...input.message, from: from ?? input.message.from } }, rules);
          };
          return Array(${votesPerAnswer}).fill(count).reduce(andThen, ignore(node));
        },
      };`);
  const sample = { row: "random-faults", quick: true, members: 5, scale: 0.5 };
  const listActions = ({ culprit }: Awaited<ReturnType<typeof checkPart>>) =>
    culprit!.trace!.steps.map(({ action }) => action.kind);

  slowTest("fails if the network can duplicate one", async () => {
    expect(listActions(await checkPart(writeCounter([]), sample))).toContain("duplicate");
  });

  slowTest("passes if it declares that its transport cannot", async () => {
    const { found, results } = await checkPart(writeCounter(["duplicates"]), sample);
    expect(found).toBe("pass");
    expect(results[0]!.bounds!.conditions!.join()).not.toContain("duplication");
  });

  slowTest("still fails, without any duplicate, if it counts each vote twice", async () => {
    const outcome = await checkPart(writeCounter(["duplicates"], 2), sample);
    expect(outcome.found).toBe("fail");
    expect(listActions(outcome)).not.toContain("duplicate");
  });

  test("cannot be given a scenario with duplicates", () => {
    expect(() => planFor(writeCounter(["duplicates"]), { set: ["dup=1"] })).toThrow(
      "declares that it has no duplicated messages",
    );
  });
});

extendedTest.for([
  [[], "violated", "vote"],
  [["duplicates"], "not checked", "cannot leave out duplicated messages"],
] as const)(
  "the proof suspects harm by a duplicate, and a search confirms it, unless that is declared impossible: %j",
  async ([unsupported, verdict, reason]) => {
    const forgetsVote = writeFile(`import { isMessage, update } from "quorate";
    export const variant = {
      extends: "etcd-3.6",
      unsupported: ${JSON.stringify(unsupported)},
      step(node, input, rules, base) {
        const result = base(node, input, rules);
        if (!isMessage(input, "MsgVote")) return result;
        const isRepeated = node.term === input.message.term && node.vote === input.message.from;
        return isRepeated ? update(result, { vote: 0 }) : result;
      },
    };`);
    const { byProperty } = await checkPart(forgetsVote, { row: "anyNetwork", scale: 0.2 });
    expect(byProperty["VoteOncePerTerm"]!.verdict).toBe(verdict);
    expect(byProperty["VoteOncePerTerm"]!.reason).toContain(reason);
  },
);

describe("a sole voter that sends before it syncs", () => {
  const scenario = join(repositoryRoot, "checker/examples/bugs/sole-voter.scenario.json");
  const part = { scenario, property: "safety" };
  const withRule = (fsync: string) =>
    writeFile(`export const variant = { extends: "etcd-3.6", rules: { fsync: "${fsync}" } };`);

  test("is refused if its module does not say when it answers a client", async () => {
    await expect(checkPart(findCase("leader-sends-early"), part)).rejects.toThrow(
      'declare rules: { fsync: "parallel" }',
    );
  });

  test("passes or fails by the rule that says so", async () => {
    expect((await checkPart(withRule("parallel"), part)).found).toBe("pass");
    expect((await checkPart(withRule("parallelWithCommit"), part)).found).toBe("fail");
  });
});

describe("a module that refuses transfers", () => {
  const refusal = 'return { ...ignore(node), error: "no transfers" };';
  const describeTransfers = async (file: string) =>
    JSON.stringify(
      findComparison(await checkPart(file, { property: "BaseComparison", members: 3 }))!.comparison,
    );

  extendedTest("is no worse for that, unlike one that takes them on and fails", async () => {
    expect(await describeTransfers(paperRaft)).not.toContain("failedTransfers");
    const forgets = edit(
      refusal,
      "return update(ignore(node), { leadTransferee: input.to });",
      paperRaft,
    );
    expect(await describeTransfers(forgets)).toContain("failedTransfers");
  });

  const prove = async (file: string) =>
    (await checkPart(file, { row: "anyNetwork", scale: 0.2 })).byProperty["ElectionSafety"]!;

  extendedTest("gets its proof of safety, which covers no transfer", async () => {
    expect((await prove(paperRaft)).verdict).toBe("holds");
  });

  extendedTest("gets none if other code has not run", async () => {
    const rare = `${refusal}\n    if (node.heartbeatElapsed > node.timeout + 99) return ignore(node);`;
    expect((await prove(edit(refusal, rare, paperRaft))).reason).toContain("it never ran the code");
  });
});
