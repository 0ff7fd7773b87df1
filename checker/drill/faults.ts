/**
 * The faults of a drill, as data: what breaks, for how long, how it ends, and the start of the same fault
 * in the model. The default is the reference incident, in seconds.
 */

import type { ScenarioFileMember, ScenarioFile } from "../../traces/schema/documents.ts";

export interface DrillFault {
  readonly description: string;
  /** All links of a follower, only its link with the leader, or the leader's process, which is stopped. */
  readonly breaks: "follower" | "link" | "leader";
  /** In ticks, given the election timeout in ticks; or until the follower has campaigned alone. */
  readonly lasts: "untilCampaign" | ((electionTick: number) => number);
  /** "restarts": the follower is killed, and restarts when the network is whole again. */
  readonly ends: "restarts" | "heals" | "never";
  /** A scenario of the model: its name, or its contents. */
  readonly start: (preVote: boolean, electionTick: number) => string | ScenarioFile;
}

export const faultNames = ["rejoin", "link", "flapping", "pause", "short-pause"] as const;
export type FaultName = (typeof faultNames)[number];

const header = {
  format: "quorate-scenario",
  version: 2,
  name: "drill",
  extends: "rejoin",
} as const;

/** mn-1 is the follower, sn-2 leads. */
const startWith = (follower: Partial<ScenarioFileMember>): ScenarioFile => {
  const member = { term: 5, log: [{ term: 5, last: 10 }], commit: 10 };
  const [one, leader] = [
    { ...member, name: "mn-0" },
    { ...member, name: "sn-2", role: "leader" } as const,
  ];
  return { ...header, cluster: [one, { ...member, name: "mn-1", ...follower }, leader] };
};

const stalled = (pauseTicks: number): ScenarioFile => ({
  ...startWith({}),
  pauseTicks,
  targets: ["sn-2"],
  budgets: { partitions: 1 },
});

/** A follower hears from its leader at every tick, so after half a timeout it does not campaign. */
const shortStall = (electionTick: number): number => Math.floor(electionTick / 2);
/** Longer than any random timeout. */
const longStall = (electionTick: number): number => 2 * electionTick;

export const drillFaults: Readonly<Record<FaultName, DrillFault>> = {
  rejoin: {
    description:
      "a follower is cut off, campaigns alone, is killed, and comes back behind the others",
    breaks: "follower",
    lasts: "untilCampaign",
    ends: "restarts",
    start: (preVote) => (preVote ? "partition" : "rejoin"),
  },
  link: {
    description: "the link between the leader and one follower breaks, and stays so",
    breaks: "link",
    lasts: (electionTick) => 6 * electionTick,
    ends: "never",
    start: () => ({ ...startWith({}), broken: ["mn-1--sn-2"] }),
  },
  flapping: {
    description: "that link comes back once the follower has campaigned",
    breaks: "link",
    lasts: "untilCampaign",
    ends: "heals",
    start: (preVote) =>
      startWith({
        lead: null,
        log: [{ term: 5, last: 9 }],
        commit: 9,
        ...(preVote ? {} : { term: 6, vote: "mn-1" }),
      }),
  },
  pause: {
    description: "the leader is paused for two election timeouts, as while its disk hangs",
    breaks: "leader",
    lasts: longStall,
    ends: "heals",
    start: (_preVote, electionTick) => stalled(longStall(electionTick)),
  },
  "short-pause": {
    description: "the leader is paused for half an election timeout",
    breaks: "leader",
    lasts: shortStall,
    ends: "heals",
    start: (_preVote, electionTick) => stalled(shortStall(electionTick)),
  },
};
