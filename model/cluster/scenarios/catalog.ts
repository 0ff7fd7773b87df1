/**
 * The built-in scenarios, which `--scenario` selects. Each begins in the state of the same name in
 * built-in-states.ts, and adds the faults that may follow, such as one crash and one restart of the
 * leader.
 */

import { cartesianProduct } from "es-toolkit";

import { asNodeId } from "#model/raft/ids.ts";
import { zeroFaultBudgets } from "./budgets.ts";
import type { ScenarioName, Scenario } from "./scenarios.ts";

/** The default election timeout and tick length of etcd. */
const etcdDefaultTiming = { electionTick: 10, tickMs: 100 };
/**
 * The default election timeout divided into fewer, longer ticks. Timeouts can then interrupt any
 * leader, which exercises safety in few states. etcd refuses such timers, and they can livelock.
 */
const coarseTiming = { electionTick: 2, tickMs: 500 };

/**
 * The term, timing and cluster size of the etcd 3.1.4 incident.
 */
const incidentSettings = {
  term: 151,
  electionTick: 5,
  tickMs: 300,
  members: 3,
  oneEntryPerAppend: false,
};

const everyMember = [1, 2, 3, 4, 5, 6, 7];

/** Defines the scenario of a built-in initial state, with the incident's settings as defaults. */
const defineScenario = (
  name: ScenarioName,
  fields: Pick<Scenario, "description" | "budgets" | "targets"> & Partial<Scenario>,
): Scenario => ({ ...incidentSettings, name, start: name, ...fields });

export const builtInScenarios: readonly Scenario[] = [
  defineScenario("rejoin", {
    description:
      "A follower (mn-1) has just rebooted and rejoins with a stale log and a higher term (etcd#9464).",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("rejoin-2-behind", {
    description:
      "As in rejoin, but to keep the search small, the follower is only 2 entries behind.",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("rejoin-far-behind", {
    description:
      "As in rejoin, but mn-1 needs a snapshot, because the others have compacted the entries that it lacks.",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("partition", {
    description:
      "A healthy cluster in which mn-1 may be partitioned, campaign, crash, restart and rejoin.",
    budgets: {
      ...zeroFaultBudgets,
      crashes: 1,
      restarts: 1,
      partitions: 1,
      heals: 1,
      soloCampaigns: 1,
    },
    targets: [2],
  }),
  defineScenario("leader-crash", {
    ...etcdDefaultTiming,
    description: "A healthy cluster whose leader may crash and restart.",
    budgets: { ...zeroFaultBudgets, crashes: 1, restarts: 1, proposals: 1 },
    targets: [3],
  }),
  defineScenario("leader-down", {
    ...etcdDefaultTiming,
    description: "The leader has crashed just after a heartbeat, and stays down.",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("leader-stalls", {
    ...etcdDefaultTiming,
    description:
      "A healthy cluster whose leader may stand still once, as etcd does while its disk stalls.",
    properties: ["safety", "ElectionRounds:0"],
    budgets: { ...zeroFaultBudgets, partitions: 1 },
    pauseTicks: 5,
    targets: [3],
  }),
  defineScenario("bootstrap", {
    description:
      "A new cluster with empty logs and no leader, in which any one member may crash and restart.",
    term: 0,
    ...coarseTiming,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, crashes: 1, restarts: 1 },
    targets: everyMember,
  }),
  defineScenario("figure-8", {
    description:
      "Raft's Figure 8 (c): a new leader has an uncommitted entry of an older term, and another member has a conflicting entry with a higher term.",
    term: 4,
    ...coarseTiming,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, proposals: 1 },
    targets: everyMember,
    oneEntryPerAppend: true,
  }),
  defineScenario("replace-member", {
    description: "mn-1 is replaced by mn-3, which may never start, while any one member may fail.",
    members: 4,
    electionTick: 3,
    budgets: { ...zeroFaultBudgets, crashes: 1 },
    targets: everyMember,
    steps: ["learner", "promote", "remove"],
  }),
  defineScenario("replace-dead-member", {
    description:
      "A voter is permanently down and is replaced by a new member, which may never start. At the default size, these are mn-1 and mn-3.",
    members: 4,
    electionTick: 3,
    budgets: zeroFaultBudgets,
    targets: everyMember,
    steps: ["learner", "promote", "remove"],
  }),
  defineScenario("competing-changes", {
    description:
      "The network is split in two. On one side, the old leader mn-0 has appended the removal of mn-1. On the other, sn-2 has just been elected. A leader may be asked for one more change.",
    members: 4,
    term: 2,
    ...coarseTiming,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, reconfigurations: 1 },
    targets: everyMember,
    broken: cartesianProduct([1, 4], [2, 3]).map(([from, to]) => ({
      from: asNodeId(from),
      to: asNodeId(to),
      oneWay: false,
    })),
  }),
  defineScenario("reads", {
    description:
      "Clients read while any one member may time out. Initially, only the leader knows that the last write is committed.",
    budgets: { ...zeroFaultBudgets, reads: 2, readRetries: 1, expiries: 1 },
    targets: everyMember,
    defaultNetwork: "async",
    properties: ["LinearizableReads"],
  }),
  defineScenario("power-loss", {
    description:
      "A healthy cluster that gets a write, while its leader or the follower mn-1 may lose power and restart. It needs a variant with +parallel-fsync, +no-fsync or storage.",
    term: 1,
    electionTick: 3,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, restarts: 1, proposals: 1, powerLosses: 1 },
    targets: [2, 3],
  }),
];

/**
 * Returns the built-in scenario with this name, if files and traces are forbidden to reuse that name.
 * Names that were added after 1.1.0 are not reserved, because existing files may have them.
 */
export const findReservedScenario = (name: string): Scenario | undefined =>
  ["leader-down", "leader-stalls", "rejoin-2-behind"].includes(name)
    ? undefined
    : builtInScenarios.find((scenario) => scenario.name === name);
