/** Tests both scanners of outages on logs that the model prints, against the states that it was in. */

import { range } from "es-toolkit";
import { expect } from "vitest";

import { createCluster, type StateView } from "#checker/api.ts";
import { analyzeLogs } from "#checker/analysis/incident/explain/analysis.ts";
import type { Fact } from "#checker/analysis/incident/explain/facts.ts";
import { createSeededRandom } from "#test/support/random-walks.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite } from "#test/support/suite.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const timers = { heartbeatInterval: 100, electionTick: 5 };

/** Runs a cluster whose members are cut off and return. Returns its logs, and the state after each line. */
function runAtRandom(variant: string, seed: number) {
  const budgets = { partitions: 3, heals: 3, crashes: 0, restarts: 0 };
  const scenario = {
    format: "quorate-scenario",
    version: 2,
    extends: "partition",
    targets: ["mn-0", "mn-1", "sn-2"],
    budgets,
  } as const;
  const cluster = createCluster({ variant, scenario, ...timers });
  const random = createSeededRandom(seed);

  const states = [cluster.initial];
  while (states.length < 400) {
    const actions = cluster.listActions(states.at(-1)!);
    // A fault must last for some ticks to have an effect.
    const ordinary = actions.filter(({ kind }) => kind !== "isolate" && kind !== "heal");
    const choices = ordinary.length > 0 && random.below(25) > 0 ? ordinary : actions;
    states.push(cluster.step(states.at(-1)!, choices[random.below(choices.length)]!));
  }

  const lines = cluster
    .recordTrace(states.at(-1)!)
    .steps.flatMap(({ member, logLines, timeMs }, i) => {
      const time = new Date(Date.UTC(2026, 0) + timeMs!).toISOString();
      return logLines.map((text) => ({ text: `${time} ${member} etcd[1]: ${text}`, step: i + 1 }));
    });
  const stepOf = ({ source }: Fact) => lines[source.line.location.line - 1]!.step;
  return { text: lines.map(({ text }) => text).join("\n"), states, stepOf };
}

const hasLeaderWithQuorum = ({ members }: StateView): boolean =>
  members.some(
    ({ name, role, term }) =>
      role === "leader" &&
      members.filter((each) => each.lead === name && each.term === term).length >= 2,
  );

extendedTest.for(["etcd-3.1.4", "etcd-3.4", "etcd-3.6"])(
  "the outages of %s are real, and cover every election",
  async (variant, context) => {
    const seed = getTestSeed(context);
    const seen = { ofCluster: 0, ofMember: 0 };

    for (const run of range(selectBySuite({ fast: 0, slow: 10, extended: 25 }))) {
      const { text, states, stepOf } = runAtRandom(variant, 1000 * seed + run);
      if (text === "") continue;
      const { logs, outages } = analyzeLogs(await readLogs([{ name: "all.log", text }]), timers);

      for (const election of logs.listFacts("elected"))
        expect(
          outages.some(({ facts }) => facts.includes(election)),
          `${election.term}\n${text}`,
        ).toBe(true);

      for (const { trigger, last, facts, members, isClusterWide } of outages) {
        seen[isClusterWide ? "ofCluster" : "ofMember"] += 1;
        // In a loop, leaders come and go, so only the time until the first of them is without any.
        const end =
          facts.find((fact) => fact.kind === "elected" && fact.timeMs > trigger.timeMs) ?? last;
        const during = states.slice(stepOf(trigger), stepOf(end));
        const followsLeader = ({ members: all }: StateView) =>
          all.some(
            ({ name, lead, term }) =>
              members.includes(name) &&
              all.some(
                (each) => each.name === lead && each.role === "leader" && each.term === term,
              ),
          );
        expect(
          during.some(isClusterWide ? hasLeaderWithQuorum : followsLeader),
          `${trigger.source.line.text}\n${text}`,
        ).toBe(false);
      }
    }
    expect(Math.min(seen.ofCluster, seen.ofMember)).toBeGreaterThan(0);
  },
);
