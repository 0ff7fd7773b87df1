/** Generates the inputs of the laws: small scenarios with a variant, and states that Raft reaches. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import * as fc from "fast-check";

import type { ModelOptions } from "#checker/api.ts";
import { Random } from "#checker/core/random.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import { findCase } from "#test/support/corpus.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { generateScenario } from "#test/tools/fuzz/generate-scenario.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

export interface SmallModel extends ModelOptions {
  readonly variant: string;
  readonly scenario: ScenarioFile;
}

export const readCase = (name: string): ScenarioFile =>
  JSON.parse(readFileSync(findCase(`${name}.json`), "utf8")) as ScenarioFile;

const header = { format: "quorate-scenario", version: 2, name: "generated" } as const;

export const anyRelease = fc.constantFrom(
  "etcd-3.1.4",
  "etcd-3.4",
  "etcd-3.4+prevote",
  "etcd-3.5",
  "etcd-3.6",
  "etcd-3.6+no-check-quorum",
  "etcd-3.6+joint",
  "raft-basic",
);

const anyModule = fc.constantFrom(
  ...["pass/other", "fail/stuck", "fail/livelock", "fail/everyday", "fail/not-live", "fail/other"]
    .map((name) => `test/corpus/${name}`)
    .concat("checker/examples/variants")
    .map((directory) => join(repositoryRoot, directory))
    .flatMap((directory) => readdirSync(directory).map((name) => join(directory, name)))
    .filter((path) => /^export const variant\b/m.test(readFileSync(path, "utf8"))),
);

/** These fail to elect or to commit in many small scenarios, which few of the other variants do. */
const anyFailingModule = fc.constantFrom(
  ...["drops-forwarded.mjs", "waits-for-all.mjs"].map(findCase),
  ...["acknowledges-without-storing.mjs", "deletes-committed-write.mjs"].map(findCase),
);

/** Two running members, with a fault or a request at most. `check` rejects a few of these models. */
const inSmallScenario = (variants: fc.Arbitrary<string>): fc.Arbitrary<SmallModel> =>
  fc
    .tuple(variants, fc.nat())
    .map(([variant, seed]): SmallModel => {
      const { document, options } = generateScenario(new Random(seed), variant);
      return { variant, scenario: { ...header, ...document }, ...options };
    })
    .filter(({ network }) => network !== "async")
    .filter(
      ({ scenario }) =>
        scenario.cluster!.filter(({ condition }) => condition !== "down").length === 2,
    );

export const anySmallModel = inSmallScenario(fc.oneof(anyRelease, anyModule));
export const anyTroubledModel = inSmallScenario(fc.oneof(anyRelease, anyModule, anyFailingModule));

/** A member campaigns or, if it leads, writes. What follows reaches only `peers`, and only for a while. */
const anyMove = fc.record({
  actor: fc.nat(),
  peers: fc.subarray([1, 2, 3, 4, 5], { minLength: 1 }),
  hops: fc.integer({ min: 1, max: 8 }),
});

/** Runs correct rules, and keeps only the terms, votes, roles, logs and commit indexes. */
export const anyReachedState: fc.Arbitrary<ScenarioFile> = fc
  .tuple(
    fc.constantFrom(3, 5),
    fc.array(anyMove, { minLength: 4, maxLength: 14 }),
    fc.subarray([1, 2, 3, 4, 5], { minLength: 2, maxLength: 3 }),
  )
  .map(([members, moves, down]) => {
    const setup = buildModel("etcd-3.4+no-check-quorum", { scenario: "bootstrap", members });
    const { initial, steps } = createUnreducedCluster(setup);
    const nodes = initial[0].localStates.map(({ node }) => node);
    function run(id: number, input: InputWithoutTimeoutDraws): readonly Message[] {
      const { node, sent } = steps.outcomes(nodes[id - 1]!, input)[0]!.step;
      nodes[id - 1] = node;
      return sent;
    }
    for (const { actor, peers, hops } of moves) {
      const { id, role } = nodes[actor % members]!;
      let sent = role === "leader" ? run(id, { kind: "propose" }) : [];
      while (sent.length === 0) sent = run(id, { kind: "tick", fires: true });
      for (let hop = 0; hop < hops; hop += 1)
        sent = sent
          .filter(({ to }) => to === id || peers.includes(to))
          .flatMap((message) => run(message.to, { kind: "deliver", message }));
    }
    const nameOf = (id: number): string => "abcde"[id - 1]!;
    const cluster = nodes.map(({ id, term, vote, role, log, commit }) => ({
      name: nameOf(id),
      term,
      vote: vote === 0 ? null : nameOf(vote),
      log: log.runs.map(({ term, last }) => ({ term, last })),
      commit,
      ...(role === "leader" && { role }),
      // A search gets further with fewer running members, and a crash is always possible.
      ...(role !== "leader" &&
        members === 5 &&
        down.includes(id) && { condition: "down" as const }),
    }));
    return { ...header, electionTick: 3, cluster };
  });
