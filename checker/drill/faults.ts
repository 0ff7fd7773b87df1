/**
 * The faults that `quorate drill` can inject into real servers, each with its equivalent scenario
 * in the model.
 */

import type { ScenarioFileMember, ScenarioFile } from "../../traces/schema/documents.ts";

export interface DrillFault {
  readonly description: string;
  /** Whether to isolate a follower, cut its link to the leader, or pause the leader. */
  readonly target: "follower" | "link" | "leader";
  /**
   * How long the fault lasts: until the follower campaigns, or for the returned number of ticks.
   */
  readonly duration: "untilCampaign" | ((electionTick: number) => number);
  /**
   * How the fault ends. With "restarts", the follower is killed while it is partitioned, and is
   * restarted after the network has healed.
   */
  readonly recovery: "restarts" | "heals" | "never";
  /** Returns the equivalent scenario, as a built-in name or as the contents of a scenario file. */
  readonly scenario: (preVote: boolean, electionTick: number) => string | ScenarioFile;
}

export const drillFaultNames = ["rejoin", "link", "flapping", "pause", "short-pause"] as const;
export type DrillFaultName = (typeof drillFaultNames)[number];

const header = {
  format: "quorate-scenario",
  version: 2,
  name: "drill",
  extends: "rejoin",
} as const;

/**
 * Builds a three-member scenario with the default member names. The leader is named sn-2, and the
 * follower that the fault affects is named mn-1.
 */
const createScenario = (follower: Partial<ScenarioFileMember>): ScenarioFile => {
  const member = { term: 5, log: [{ term: 5, last: 10 }], commit: 10 };
  const [bystander, leader] = [
    { ...member, name: "mn-0" },
    { ...member, name: "sn-2", role: "leader" } as const,
  ];
  return { ...header, cluster: [bystander, { ...member, name: "mn-1", ...follower }, leader] };
};

const createPauseScenario = (pauseTicks: number): ScenarioFile => ({
  ...createScenario({}),
  pauseTicks,
  targets: ["sn-2"],
  budgets: { partitions: 1 },
});

/** Returns half an election timeout in ticks. A pause of this length does not cause a campaign. */
const shortPauseTicks = (electionTick: number): number => Math.floor(electionTick / 2);
/**
 * Returns two election timeouts in ticks. A pause of this length exceeds every randomized timeout,
 * so at least one follower campaigns.
 */
const longPauseTicks = (electionTick: number): number => 2 * electionTick;

export const drillFaults: Readonly<Record<DrillFaultName, DrillFault>> = {
  rejoin: {
    description: "a follower is partitioned, campaigns, is killed, and rejoins with a stale log",
    target: "follower",
    duration: "untilCampaign",
    recovery: "restarts",
    scenario: (preVote) => (preVote ? "partition" : "rejoin"),
  },
  link: {
    description: "the link between the leader and one follower fails permanently",
    target: "link",
    duration: (electionTick) => 6 * electionTick,
    recovery: "never",
    scenario: () => ({ ...createScenario({}), broken: ["mn-1--sn-2"] }),
  },
  flapping: {
    description:
      "the link between the leader and one follower fails until the follower has campaigned",
    target: "link",
    duration: "untilCampaign",
    recovery: "heals",
    scenario: (preVote) =>
      createScenario({
        lead: null,
        log: [{ term: 5, last: 9 }],
        commit: 9,
        ...(preVote ? {} : { term: 6, vote: "mn-1" }),
      }),
  },
  pause: {
    description: "the leader is paused for two election timeouts, as during a disk stall",
    target: "leader",
    duration: longPauseTicks,
    recovery: "heals",
    scenario: (_preVote, electionTick) => createPauseScenario(longPauseTicks(electionTick)),
  },
  "short-pause": {
    description: "the leader is paused for half an election timeout",
    target: "leader",
    duration: shortPauseTicks,
    recovery: "heals",
    scenario: (_preVote, electionTick) => createPauseScenario(shortPauseTicks(electionTick)),
  },
};
