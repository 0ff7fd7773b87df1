/** A harmless rewrite of a module keeps its verdict. */

import { expect } from "vitest";

import { createScenario } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { getTestSeed, testSeed } from "#test/support/seeded.ts";
import { extendedTest, ifExtended, slowTest } from "#test/support/suite.ts";
import { checkPart, edit as editFile, type Part } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";

const rewrites = [
  "renamed",
  "sendingTerm",
  "sendingIndex",
  "storingTerm",
  "declaringMajority",
  "withIdleInputs",
];

const property = "EventuallyStableLeader";
const tie = { scenario: createScenario("--", 5), delay: 1, property };
const write = { scenario: createScenario("Lf"), property: "EventuallyCommitted" };

const subjects: [string, string, "pass" | "fail", Part][] = [
  ["etcd-3.6", "split votes", "pass", tie],
  ["all-fixed-timeouts", "split votes", "fail", tie],
  ["etcd-3.4", "generated starts", "fail", { row: "generated-starts" }],
  ["stall-idle", "endless elections", "fail", { scenario: createScenario("--"), property }],
  ["no-forwarding", "a write", "pass", write],
  ["prop-dropped", "a write", "fail", write],
  [
    "etcd-3.6",
    "a transfer",
    "pass",
    { scenario: createScenario("Lff"), transfers: 1, property: "StepDowns:0" },
  ],
  ["etcd-3.6", "random faults", "pass", { row: "random-faults", quick: true, scale: 0.2 }],
  ["read-any-ack", "random faults", "fail", { row: "random-faults" }],
];

/** Other names hide the most from the checker, so they meet every subject. The rest meet every third. */
const pairs = rewrites.flatMap((rewrite, i) =>
  subjects
    .filter((_, j) => rewrite === "renamed" || (i + j + testSeed) % 3 === 0)
    .map((subject) => [rewrite, ...subject] as const),
);

extendedTest.for(pairs)(
  "%s, %s with %s is still a %s",
  async ([rewrite, name, , verdict, part], context) => {
    const inner = name.startsWith("etcd")
      ? `const inner = { extends: "${name}" };`
      : `import { variant as inner } from ${JSON.stringify(findCase(name))};`;
    const variant = writeFile(`import { ${rewrite} } from ${JSON.stringify(findCase("rewrites"))};
      ${inner}
      export const variant = ${rewrite}(inner);`);
    const seed = part.row && { seed: getTestSeed(context) };
    expect((await checkPart(variant, { ...part, ...seed })).found).toBe(verdict);
  },
);

/** Writes a module that edits each `result` of etcd 3.6, and then renames its messages. */
const writeRenamed = (edit: string, rewrite = "renamed"): string =>
  writeFile(`import { isMessage, send, stepDown, update } from "quorate";
    import { ${rewrite} } from ${JSON.stringify(findCase("rewrites"))};
    export const variant = ${rewrite}({ extends: "etcd-3.6", init: ({ timeout }) => ({ timeout }), step(node, input, rules, base) {
      const result = base(node, input, rules);
      return ${edit};
    } });`);

slowTest.for([
  ["result", "pass"],
  ['isMessage(input, "MsgVote") ? update(result, { vote: 0 }) : result', "unknown"],
] as const)(
  "with votes in its own messages, VoteOncePerTerm of %s is %s",
  async ([edit, verdict]) => {
    const part = { scenario: createScenario("--"), property: "VoteOncePerTerm" };
    const { found, results } = await checkPart(writeRenamed(edit), part);
    expect(found).toBe(verdict);
    if (verdict === "unknown") expect(results[0]!.reason).toMatch(/counts MsgOwn3 as a vote/);
  },
);

slowTest.for([
  ["MsgTimeoutNow", "pass"],
  ["MsgHeartbeat", "fail"],
])("a leader that resigns with a renamed %s is a %s for StepDowns:0", async ([type, verdict]) => {
  const variant = writeRenamed(
    `result.sent.some(({ type }) => type === "${type}") ? stepDown(result, input, rules) : result`,
  );
  const part = { scenario: createScenario("Lf"), transfers: 1, property: "StepDowns:0" };
  expect((await checkPart(variant, part)).found).toBe(verdict);
});

const resignWith = (type: string, condition: string): string =>
  `node.id === 1 && node.role === "leader" && ${condition}
    ? stepDown(send({ ...result, sent: [] }, 2, "${type}"), input, rules) : result`;
const stepDowns = { scenario: createScenario("Lf"), property: "StepDowns:0" };
const votes = { preVote: false, maxCampaigns: 2, property: "VoteOncePerTerm" };

extendedTest.for<[string, string, string, string, Part]>([
  ["an unrequested handover", "pass", "pass", resignWith("MsgTimeoutNow", "true"), stepDowns],
  [
    "a resignation that only greets the requested successor",
    "fail",
    "fail",
    resignWith("MsgHeartbeat", 'input.kind === "transferLeader" && input.to === 2'),
    { ...stepDowns, transfers: 1 },
  ],
  [
    "a second vote after the term has fallen back",
    "fail",
    "fail",
    'input.kind === "restart" && node.term === 3 ? update(result, { term: 2, vote: 0 }) : result',
    { ...votes, scenario: createScenario("--"), crashes: 1, restarts: 1 },
  ],
  [
    "a second vote that never arrives",
    "fail",
    "unknown",
    `isMessage(input, "MsgVote") && input.message.from === 2
      ? { ...result, sent: result.sent.map((message) => ({ ...message, reject: false })) } : result`,
    { ...votes, scenario: createScenario("---"), broken: ["a->b", "c->b"] },
  ],
])("%s is a %s, and with other names %s", async ([, named, renamed, edit, part]) => {
  expect((await checkPart(writeRenamed(edit, "unchanged"), part)).found).toBe(named);
  const { found, results } = await checkPart(writeRenamed(edit), part);
  expect(found).toBe(renamed);
  if (found === "unknown") expect(JSON.stringify(results)).toMatch(/counts MsgOwn3 as a vote/);
});

extendedTest("other names keep the worst case without collisions", async () => {
  const measure = async (variant: string) =>
    (await checkPart(variant, { ...tie, property: "ElectionRounds" })).results[0]!.worstCase?.value;
  expect(await measure(writeRenamed("result"))).toBe((await measure("etcd-3.6")) ?? "a number");
});

extendedTest.for([
  ["result", "pass"],
  ['result.node.role === "candidate" ? update(result, { timeout: 2 }) : result', "fail"],
] as const)(
  "if a module ignores etcd's names, the timeouts of %s still %s",
  async ([edit, verdict]) => {
    const variant = writeFile(`import { ignore, isMessage } from "quorate";
    import { variant as inner } from ${JSON.stringify(writeRenamed(edit))};
    export const variant = { ...inner, step: (node, input, rules, base) =>
      isMessage(input, "MsgHeartbeat", "MsgPreVoteResp") ? ignore(node) : inner.step(node, input, rules, base) };`);
    expect((await checkPart(variant, tie)).found).toBe(verdict);
  },
);

const writeEarlyPoll = (): string =>
  editFile(
    'role === "preCandidate")\n      return stepDown',
    'role === "follower" && electionElapsed + 1 === timeout)\n      return campaign',
    editFile("stepDown }", "campaign }", findCase("late-pong")),
  );

slowTest.for([
  ["are counted in own", () => findCase("own-tally")],
  ...ifExtended(["leave the timer running", writeEarlyPoll]),
] as const)("a tie of polls that %s is not called a livelock", async ([, write]) => {
  const { found, results } = await checkPart(write(), tie);
  expect(found).toBe("unknown");
  expect(results[0]!.reason).toMatch(/random timeouts may end the cycle/);
});

slowTest("a handover that depends on own is not called a step-down", async () => {
  const variant = writeFile(`import { campaign, isMessage, send, stepDown, update } from "quorate";
    export const variant = { extends: "etcd-3.6", messages: { MsgGo: [] }, own: { isReady: false }, init: () => ({}),
      step(node, input, rules, base) {
        const result = base(node, input, rules);
        if (isMessage(input, "MsgHeartbeat")) return update(result, { own: { isReady: true } });
        if (node.id === 1 && isMessage(input, "MsgHeartbeatResp"))
          return stepDown(send(result, 2, "MsgGo"), input, rules);
        return isMessage(input, "MsgGo") && node.own.isReady ? campaign(result, input, rules) : result;
      } };`);
  const { found, results } = await checkPart(variant, stepDowns);
  expect(found).toBe("unknown");
  expect(JSON.stringify(results)).toMatch(/may hand over/);
});
