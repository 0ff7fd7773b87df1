/** Drops each safeguard of the designs that the guide and the examples call correct. */

import { expect } from "vitest";

import { createScenario } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { checkPart, copyFromGuide, edit, type Part } from "./designs.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

/** Two rounds, because the test must not depend on its seed. */
const timed = { row: "timed-faults", effort: 2 };
const sample = { row: "random-faults", effort: 2 };
const deafLeader = {
  scenario: createScenario("Lff"),
  broken: ["b->a", "c->a"],
  property: "EventuallyStableLeader",
};
const rejoin = { scenario: "rejoin", electionTick: 3, property: "EventuallyStableLeader" };

interface Mutant {
  readonly edit: readonly [old: string, replacement: string];
  readonly part: Part;
  readonly suffix?: string;
  /** Why the check does not have to notice. */
  readonly harmless?: string;
}

/** The example lease.variant.ts is promised-lease.mjs, with types and an invariant. */
const designs: Record<string, Record<string, Mutant>> = {
  "promised-lease.mjs": {
    "the bound on delay": { edit: [", delay: 0", ""], part: timed },
    "the margin for skew": { edit: ["electionTick - 2", "electionTick - 1"], part: timed },
    "+no-tick-advance": { edit: ["+no-tick-advance", ""], part: timed },
    "the wait after a restart": { edit: ['input.kind === "restart" || ', ""], part: timed },
    "the promise": { edit: [' || sends("MsgHeartbeatResp")', ""], part: timed },
    "a promise that outlasts its term": {
      edit: ["age(wait)", "result.node.term === node.term ? age(wait) : 0"],
      part: timed,
    },
    revocation: { edit: ['isRevoked || sends("MsgTimeoutNow")', "isRevoked"], part: timed },
    "a revocation that outlasts the transfer": {
      edit: ['isRevoked || sends("MsgTimeoutNow")', "result.node.leadTransferee !== 0"],
      part: timed,
    },
    "the outgoing voters": { edit: ["membership.outgoing ?? ", ""], suffix: "+joint", part: timed },
    "a commit in the leader's term": {
      edit: ["termAt(node, node.commit) === node.term", "true"],
      part: timed,
    },
    "the term of an answer": {
      edit: ["input.message.term === node.term", "true"],
      part: { row: "timed-faults", quick: true, scale: 0.3 },
      harmless:
        "an answer of an earlier term is just as recent a promise, since messages take no time",
    },
  },
  "waits-for-all.mjs": {
    "a majority to elect": { edit: ["2 * ids.length >", "2 * ids.length >="], part: sample },
  },
  "resigns.mjs": {
    "the test of the term": {
      edit: [" || input.message.term !== node.term", ""],
      part: deafLeader,
      harmless: "any member may campaign at any time, and PreVote protects a newer leader",
    },
    "the test of the log": {
      edit: ["lastIndex >= input.message.own.lastIndex", "true"],
      part: deafLeader,
      harmless: "the voters compare the logs too",
    },
  },
  "flexible-quorums.variant.ts": {
    "overlapping quorums": { edit: ["toCommit + 1", "toCommit || 1"], part: sample },
    "joint changes": { edit: ["{ ...input, change }", "input"], part: sample },
  },
  "guarded-commit.variant.ts": {
    "the test of the last term": { edit: ["end.term === message.term", "true"], part: sample },
    "the cap at the last index": {
      edit: ["Math.min(message.commit, end.index)", "message.commit"],
      part: sample,
    },
  },
  "keep-timer.variant.ts": {
    "keeping the timer": { edit: ["node.electionElapsed", "0"], part: rejoin },
    "the exception for a leader": {
      edit: [' || node.role === "leader"', ""],
      part: rejoin,
      harmless: "a deposed leader then only campaigns sooner",
    },
  },
  "witness-design.variant.ts": {
    "refusing a transfer": { edit: ['isMessage(input, "MsgTimeoutNow")', "false"], part: sample },
    "its own ticks": { edit: ['input.kind !== "tick"', "true"], part: sample },
    "a lease that expires": {
      edit: ["node.electionElapsed + 1", "0"],
      part: { row: "member-down/mn-0", electionTick: 3 },
    },
    "its excluded initial states": {
      edit: ['self.role !== "leader" && ', ""],
      part: { row: "follower-returns/mn-1" },
    },
  },
};

function locateDesign(name: string): string {
  if (name === "promised-lease.mjs") return findCase(name);
  return name.endsWith(".ts") ? resolveExampleVariantPath(name) : copyFromGuide(name);
}

for (const [name, mutants] of Object.entries(designs)) {
  extendedTest.for(Object.entries(mutants))(`${name} without %s`, async ([, mutant], context) => {
    const path = locateDesign(name);
    const { part, suffix = "", harmless } = mutant;
    const seed = part.row && { seed: getTestSeed(context) };
    const { found } = await checkPart(edit(...mutant.edit, path) + suffix, { ...part, ...seed });
    expect(found, harmless).toBe(harmless ? "pass" : "fail");
  });
}
