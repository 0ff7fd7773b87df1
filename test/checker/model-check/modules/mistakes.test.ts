/** Tests that a mistake in a user's module, property or scenario gets one clear error. */

import { expect, test } from "vitest";

import { parseTrace, replay, type UserProperty } from "#checker/api.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { check } from "#test/support/api.ts";
import { matchUsageError } from "#test/support/assertions.ts";
import { buildNode, buildRules } from "#test/support/builders.ts";
import { writeFile, writeModule } from "./modules.support.ts";

const imports = 'import { campaign, ignore, isMessage, send, update } from "quorate";';
const load = (body: string) => resolveVariant(writeModule(body, imports));
const tick = (body: string) =>
  loadVariantSteps(load(body)).checked(
    buildNode({ timeoutOpen: false }),
    { kind: "tick", fires: false, draws: [5] },
    buildRules(),
  );

test.for([
  ['if (input.message?.type === "RequestVote") return r', 'no message type "RequestVote"'],
  ['switch (input.message.type) { case "MsgAppend": }', 'no message type "MsgAppend"'],
  ['const s = new Set(["MsgApp", "Vote"]); r.sent.some(({ type }) => s.has(type))', 'type "Vote"'],
  ['return isMessage(input, "MsgVote", "MsgPrevote")', 'no message type "MsgPrevote"'],
  ['return send(r, 1, "MsgHup")', 'no message type "MsgHup"'],
  ['if ("Leader" === node.role) return r', 'no role "Leader"'],
  ['if (input.kind === "message") return r', 'no kind of input "message"'],
  ["return campaign(r)", "campaign.result, input, rules.: input is missing"],
  ["update(r, { vote: 0 })", "its result is unused"],
  ['if (input.type === "MsgApp") return r', 'input has no field "type"'],
  ["if (input.message?.rejected) return r", 'no field "rejected"'],
  ["if (!node.isLearner) return r", 'node has no field "isLearner"'],
  ["if (rules.prevote) return r", 'rules has no field "prevote"'],
] as const)("loading a module rejects %s", ([body, problem]) => {
  expect(() => load(body)).toThrow(matchUsageError(new RegExp(`^.+mjs:5: .*${problem}`)));
});

test("a module may have types and roles of its own", () => {
  load(`const job = { type: "sync" }; const { type } = job;
    if (type === "sync" || typeof type === "string" || node.own.role === "witness") return r`);
});

test("a variable may shadow an argument of the step", () => {
  load("if (node.progress.some((node) => node.match > 0)) return r");
});

test.for([
  ["() => (seen.push(0), null)", /the top-level variable "seen" has changed/],
  ['() => (Math.random() < 0 ? "x" : null)', /Math.random\(\) is nondeterministic.* at \S+:2/],
  ['((n) => () => (++n === 5 ? "x" : null))(0)', /checkState returned two different results/],
] as const)("the impure property %s is a mistake of its author", async ([checkState, error]) => {
  const file = writeFile(`const seen = [];
    export const property = { name: "P", description: "", checkState: ${checkState} };`);
  await expect(check({ variant: "etcd-3.4" }, { properties: [file] })).rejects.toThrow(error);
});

test.for([
  [
    "return campaign(r, rules, input)",
    /campaign\(result, input, rules\): input must .* at \S+:5\n/,
  ],
  ["return { ...r, messages: [] }", /unknown field "messages".* in "sent"/],
  ["return base(node, input, { ...rules, prevote: true })", /no rule "prevote" .*"preVote".*:5$/],
  ['return base(node, input, { ...rules, readOnly: "lease" })', /readOnly cannot be "lease"/],
  ['return campaign(r, input, { ...rules, ...{ preVote: "no" } })', /preVote cannot be "no"/],
  ["return ignore(r)", /ignore\(node\): node must .*:5\n/],
  ["return update(node, { vote: 0 })", /result must .*:5\n/],
  ["return update(r, { votedFor: 0 })", /unknown field "votedFor" at .*:5\n/],
  ['return send(r, "MsgApp", 2)', /to must be the ID .*:5\n/],
  ['return isMessage(input, ["MsgApp"])', /no message type \["MsgApp"\] at .*:5\n/],
  ["globalThis.process.exit(0)", /must not call process\.exit\(\) at .*:5\n/],
  ['throw new Error("\\x1b[8m")', /threw Error: \\u001b\[8m/],
  ['return send(r, 2, "MsgApp", { context: "a\\nb" })', /expected plain text on one line/],
] as const)("a step rejects %s", ([body, error]) => expect(() => tick(body)).toThrow(error));

test("the step of the random searches rejects an unknown rule too", () => {
  const { unchecked } = loadVariantSteps(load("return base(node, input, { ...rules, x: 1 })"));
  const input = { kind: "tick", fires: false, draws: [5] } as const;
  expect(() => unchecked(buildNode({ timeoutOpen: false }), input, buildRules())).toThrow(
    'there is no rule "x"',
  );
});

test("the text of a panic or a violation becomes one plain line, and its trace replays", async () => {
  const text = `a\n\tb\u001b[8m\n::error::c ##[error]${"d".repeat(20_000)}`;
  const expected = /^a b\\u001b\[8m \\u003a:error::c \\u0023#\[error\]d+…$/;
  expect(tick(`return { ...r, panic: ${JSON.stringify(text)} }`).panic!).toMatch(expected);
  const property: UserProperty = { name: "P", description: text, checkState: () => text };
  const { traces } = await check({ variant: "etcd-3.4" }, { properties: [property] });
  const trace = parseTrace(JSON.stringify(Object.values(traces)[0]));
  expect(trace.reason).toMatch(expected);
  expect(replay(trace).ok).toBe(true);
});

test("a scenario cannot start with a term or an index that is too large to increment", async () => {
  const huge = Number.MAX_SAFE_INTEGER - 1;
  const cluster = ["a", "b"].map((name) => ({ name, term: 1, log: [{ term: 1, last: huge }] }));
  const header = { format: "quorate-scenario", version: 2 } as const;
  for (const scenario of [
    { ...header, term: huge },
    { ...header, cluster },
  ])
    await expect(check({ variant: "etcd-3.4", scenario })).rejects.toThrow(
      matchUsageError(/ at most 10+\./),
    );
});

test.for(["{ node, sent: [] }", "send({ node, sent: [] }, 2, 'MsgApp')"])(
  "a step may return %s, without events",
  (result) => {
    expect(tick(`return ${result}`).events).toEqual([]);
  },
);
