/**
 * Drives a cluster with fast-check's commands. The model is what clients rely on: one leader per
 * term, and one sequence of committed entries that only grows.
 */

import { range } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";

import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { asLogIndex } from "#model/raft/ids.ts";
import { withTimeoutDraws, type InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import { logTermAt } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { findFailure } from "#test/support/find-failure.ts";
import { createMutantStep } from "#test/support/mutants.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";

interface History {
  readonly leadersByTerm: Map<number, number>;
  readonly committedTerms: number[];
}

interface Cluster {
  readonly step: typeof stepNodeUnfrozen;
  readonly nodes: NodeState[];
}

const { rules, initial } = createUnreducedCluster(
  resolveModelOptions("raft-basic", { scenario: "bootstrap" }),
);

/** Adds what a node shows to the history, which it must not contradict. */
function record(
  { leadersByTerm, committedTerms }: History,
  { id, role, term, log, commit }: NodeState,
): void {
  if (role === "leader") {
    expect(leadersByTerm.get(term) ?? id, `term ${term} has two leaders`).toBe(id);
    leadersByTerm.set(term, id);
  }
  for (const i of range(commit)) {
    const entryTerm = logTermAt(log, asLogIndex(i + 1));
    expect((committedTerms[i] ??= entryTerm), `entry ${i + 1} was replaced`).toBe(entryTerm);
  }
}

const inputsByAction = {
  "times out": range(rules.electionTick).map(() => ({ kind: "tick", fires: true }) as const),
  writes: [{ kind: "propose" }],
  restarts: [{ kind: "restart", advance: 0 }],
} satisfies Record<string, InputWithoutTimeoutDraws[]>;

/** One member acts, and all messages are then delivered, except those to the member that is cut off. */
class Exchange implements fc.Command<History, Cluster> {
  constructor(
    readonly member: number,
    readonly action: keyof typeof inputsByAction,
    readonly cutOff: number | null,
  ) {}

  check({ leadersByTerm }: History): boolean {
    return this.action !== "writes" || leadersByTerm.size > 0;
  }

  run(history: History, { step, nodes }: Cluster): void {
    const inFlight: Message[] = [];
    const apply = (id: number, input: InputWithoutTimeoutDraws): void => {
      const { node, sent, panic } = step(nodes[id - 1]!, withTimeoutDraws(input, "open"), rules);
      expect(panic).toBeNull();
      record(history, node);
      nodes[id - 1] = node;
      inFlight.push(...sent.filter(({ to }) => to !== this.cutOff));
    };
    for (const input of inputsByAction[this.action]) apply(this.member, input);
    for (const message of inFlight) {
      expect(inFlight.length, "the exchange does not end").toBeLessThan(1000);
      apply(message.to, { kind: "deliver", message });
    }
  }

  toString(): string {
    return `${this.member} ${this.action} without ${this.cutOff ?? "loss"}`;
  }
}

const member = fc.constantFrom(...rules.members);
const exchange = fc
  .tuple(member, fc.constantFrom("times out", "writes", "restarts"), fc.option(member))
  .map((fields) => new Exchange(...fields));

function drive(step: Cluster["step"]) {
  const histories: History[] = [];
  const property = fc.property(
    fc.commands([exchange], { maxCommands: 30, size: "max" }),
    (commands) => {
      const model: History = { leadersByTerm: new Map(), committedTerms: [] };
      const real = { step, nodes: initial[0].localStates.map(({ node }) => node) };
      histories.push(model);
      fc.modelRun(() => ({ model, real }), commands);
    },
  );
  return { histories, property };
}

slowTest(
  "a cluster keeps one leader per term and one committed log under random commands",
  async (context) => {
    const { histories, property } = drive(stepNodeUnfrozen);
    await fc.assert(property, createSeededFastCheckOptions(context, 200));
    expect(
      histories.filter(({ committedTerms }) => new Set(committedTerms).size > 1).length,
    ).toBeGreaterThan(40);
  },
);

test("the failure of a mutant that elects a stale log shrinks to a few commands", async (context) => {
  const { property } = drive(createMutantStep("mutant:no-log-comparison-in-votes"));
  const { report, ...details } = await findFailure(
    property,
    createSeededFastCheckOptions(context, 200),
  );
  expect(String(details.errorInstance)).toMatch(/entry \d+ was replaced/);
  expect(details.numShrinks, report).toBeGreaterThan(0);
  expect([...details.counterexample![0]].length, report).toBeLessThanOrEqual(4);
});
