/** Runs the techniques of a module's step that are more than a call of a helper. */

import { expect, test } from "vitest";

import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { canBuildInitialState } from "#checker/model-check/modules/declarations/design.ts";
import { slowTest } from "#test/support/suite.ts";
import { checkPart, formatScreen } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";

/** Writes a module whose step runs `body`, and otherwise returns `result`, which is that of its base. */
const writeTechnique = (body: string, base = "etcd-3.6", own = "{}", messages?: string): string =>
  writeFile(`import { deliverToSelf, ignore, isMessage, membershipAt, send, truncateLog, update } from "quorate";
    export const variant = { extends: "${base}", own: ${own}, init: () => ({}), messages: ${messages}, step(node, input, rules, base) {
      const result = base(node, input, rules);
      ${body};
      return result;
    } };`);

const writeProperty = (functions: string): string =>
  writeFile(`export const property = { name: "Claim", description: "", ${functions} };`);

/** Writes a scenario of members in term 2 with two committed entries, unless they say otherwise. */
function writeScenario(members: readonly object[], fields: object = {}): ModelOptions {
  const usual = { term: 2, commit: 2, log: [{ term: 2, last: 2 }] };
  const cluster = members.map((member, i) => ({ name: "abc"[i], ...usual, ...member }));
  const text = JSON.stringify({ name: "small", electionTick: 3, cluster, ...fields });
  return { scenario: writeFile(text, `techniques-${++scenarioCount}.json`) };
}

let scenarioCount = 0;

/** Checks one property, and replays its counterexample. */
async function decide(variant: string, options: ModelOptions, property: string) {
  const outcome = await checkPart(variant, { ...options, property });
  return { ...outcome.results[0]!, screen: formatScreen(outcome) };
}

const leader = { role: "leader", vote: "a", lead: "a" };
const follower = { vote: "a", lead: "a" };

slowTest("a panic violates NoPanic", async () => {
  const file = writeTechnique(
    `if (result.node.role === "leader") return { ...result, panic: "why" }`,
  );
  const { verdict, reason } = await decide(file, writeScenario([{}, {}]), "NoPanic");
  expect(verdict).toBe("violated");
  expect(reason).toContain("why");
});

slowTest("a leader keeps its place without a quorum, if its base gets other rules", async () => {
  const file = writeTechnique("return base(node, input, { ...rules, checkQuorum: false })");
  const alone = writeScenario([leader, { condition: "down" }]);
  const stays = writeProperty(
    `checkState: (s) => s.members[0].role === "leader" ? null : "resigns"`,
  );
  expect((await decide("etcd-3.6", alone, stays)).verdict).toBe("violated");
  expect((await decide(file, alone, stays)).verdict).toBe("holds");
});

slowTest("no search relies on the PreVote of a base that a module switches off", async () => {
  const base = "etcd-3.4+prevote";
  const file = writeTechnique("return base(node, input, { ...rules, preVote: false })", base);
  const rejoin = { scenario: "rejoin", electionTick: 3 };
  expect((await decide(base, rejoin, "EventuallyStableLeader")).verdict).toBe("holds");
  expect((await decide(file, rejoin, "EventuallyStableLeader")).verdict).toBe("violated");
});

slowTest("a follower that hides its leader from the base has no lease", async () => {
  const file = writeTechnique(
    `if (node.role === "follower" && isMessage(input, "MsgVote")) {
    const unleased = base({ ...node, lead: 0 }, input, rules);
    return unleased.node.term === node.term ? update(unleased, { lead: node.lead }) : unleased;
  }`,
    "etcd-3.4",
  );
  const cutOff = {
    ...writeScenario([leader, follower, follower]),
    broken: ["a--c"],
    maxCampaigns: 1,
  };
  const loyal = writeProperty(`checkState: (s) => s.members[1].vote === "c" ? "defects" : null`);
  expect((await decide("etcd-3.4", cutOff, loyal)).verdict).toBe("holds");
  expect((await decide(file, cutOff, loyal)).verdict).toBe("violated");
});

slowTest("a module chooses the membership in effect", async () => {
  const base = "etcd-3.6+append-time";
  const file = writeTechnique(
    `if (result.node.membership)
    return update(result, { membership: membershipAt(result.node, result.node.commit, rules) })`,
    base,
  );
  // Only if this uncommitted removal counts can a win without b.
  const log = [{ term: 2, last: 3, change: { kind: "remove", member: "b" } }];
  const removing = writeScenario([{ log }, { condition: "down" }]);
  const waits = writeProperty(`checkState: (s) => s.members[0].role === "leader" ? "leads" : null`);
  expect((await decide(base, removing, waits)).verdict).toBe("violated");
  expect((await decide(file, removing, waits)).verdict).toBe("holds");
});

slowTest.for([
  ["TermMonotonic", "term: 1, vote: 0"],
  ["VoteOncePerTerm", "vote: 0"],
  ["CommittedEntriesSurvive", "commit: 1, log: truncateLog(node, 1)"],
])("a restart can lose what %s needs", async ([property, fields]) => {
  const file = writeTechnique(`if (input.kind === "restart") return update(result, { ${fields} })`);
  const pair = { ...writeScenario([leader, follower]), crashes: 1, restarts: 1 };
  expect((await decide("etcd-3.6", pair, property!)).verdict).toBe("holds");
  expect((await decide(file, pair, property!)).verdict).toBe("violated");
});

test.for([
  ["committed entries", "{ base: { term: 2, last: 2 }, runs: node.log.runs }", true],
  ["an uncommitted entry", "{ base: { term: 2, last: 3 }, runs: node.log.runs }", false],
  ["under a wrong term", "{ base: { term: 1, last: 2 }, runs: node.log.runs }", false],
  ["and loses the rest", "{ base: { term: 2, last: 2 }, runs: [] }", false],
])("if a restart compacts %s, it is hosted only if nothing is lost", ([, log, expected]) => {
  const file = writeTechnique(
    `if (input.kind === "restart") return update(result, { log: ${log} })`,
  );
  const disk = { log: [{ term: 2, last: 4 }], commit: 2 };
  const pair = writeScenario([disk, { ...disk, condition: "restarted" }]);
  expect(canBuildInitialState(buildModel(file, pair))).toBe(expected);
});

slowTest("a message of the module's own arrives, and the trace shows its fields", async () => {
  const body = `if (isMessage(input, "MsgResigned") && input.message.own.why === "bye")
      return update(ignore(node), { lead: 0, own: { heard: true } });
    if (node.role === "leader" && result.node.role === "follower")
      return send(result, 2, "MsgResigned", { own: { why: "bye" } })`;
  const file = writeTechnique(body, "etcd-3.6", "{ heard: false }", '{ MsgResigned: ["why"] }');
  const deaf = { ...writeScenario([leader, follower]), broken: ["b->a"] };
  const unheard = writeProperty(`checkState: (s) => s.members[1].own?.heard ? "hears" : null`);
  const { verdict, screen } = await decide(file, deaf, unheard);
  expect(verdict).toBe("violated");
  expect(screen).toContain("bye");
});

slowTest.for([
  ['["first", "last"]', "holds"],
  ['["last"]', "violated"],
])(
  "a follower that gets the chunks %s of a snapshot: catching up %s",
  async ([chunks, expected]) => {
    const body = `if (isMessage(input, "MsgSnap")) {
      if (input.message.own.chunk === "first") return update(ignore(node), { own: { hasFirst: true } });
      return node.own.hasFirst ? update(result, { own: { hasFirst: false } }) : ignore(node);
    }
    const split = (m) => m.type === "MsgSnap" ? ${chunks}.map((chunk) => ({ ...m, own: { chunk } })) : m;
    return { ...result, sent: result.sent.flatMap(split) }`;
    const file = writeTechnique(body, "etcd-3.6", "{ hasFirst: false }", '{ MsgSnap: ["chunk"] }');
    const behind = { ...follower, commit: 1, log: [{ term: 2, last: 1 }] };
    const compacted = { commit: 3, compacted: 3, log: [{ term: 2, last: 3 }] };
    const scenario = writeScenario([{ ...leader, ...compacted }, behind]);
    expect((await decide(file, scenario, "EventuallyCaughtUp")).verdict).toBe(expected);
  },
);

slowTest("a leader resumes its term after a restart, without an election", async () => {
  const body = `if (input.kind === "restart" && node.vote === node.id)
    return deliverToSelf(update(result, { role: "candidate" }), { type: "MsgVoteResp" }, input,
      { ...rules, quorum: ({ purpose }) => purpose === "elect" }, base)`;
  const pair = { ...writeScenario([leader, follower]), crashes: 1, restarts: 1, targets: ["a"] };
  const idle = writeProperty(
    `checkState: ({ members: [a] }) => a.log.runs.some(({ term, last }) => term === 2 && last > 2) ? "resumed" : null`,
  );
  expect((await decide("etcd-3.6", pair, idle)).verdict).toBe("holds");
  expect((await decide(writeTechnique(body), pair, idle)).verdict).toBe("violated");
});

slowTest(
  "a trace marks no step that leaves a module's own state at its initial value",
  async () => {
    const body = `if (isMessage(input, "MsgHeartbeat"))
      return node.own.isWarned ? { ...result, panic: "again" } : update(result, { own: { isWarned: true } })`;
    const file = writeTechnique(body, "etcd-3.6", "{ isWarned: false }");
    const { screen } = await decide(file, writeScenario([{}, {}]), "NoPanic");
    expect(screen.replaceAll(/\s+/g, " ").match(/custom state becomes \S+/g)).toEqual([
      "custom state becomes {isWarned}",
    ]);
  },
);
