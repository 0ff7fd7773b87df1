/**
 * Generates random fault injection schedules for real servers. A schedule is derived from a seed,
 * and consists of a server version, its settings, and up to three faults.
 */

/** The target of a fault. It is resolved to specific members when the fault is injected. */
export type FaultTargetRole =
  "leader" | "follower" | "leaderAndFollower" | "twoFollowers" | "majority" | "all";

/**
 * A fault to inject. `holdMs` is how long the fault lasts. Some faults last until the recording
 * ends: `kill`, `stop`, and a partition whose `holdMs` is null.
 */
export type ScheduledFault = { readonly target: FaultTargetRole } & (
  | { readonly kind: "kill" | "stop" | "transfer" | "addMember" | "removeMember" }
  | { readonly kind: "restart"; readonly signal: "SIGKILL" | "SIGTERM"; readonly holdMs: number }
  | { readonly kind: "rollingRestart" | "pause"; readonly holdMs: number }
  /** Under write load, each fdatasync is delayed. `syncMs` lists the leader's delay first. */
  | { readonly kind: "slowDisks"; readonly syncMs: readonly number[]; readonly holdMs: number }
  | {
      readonly kind: "partition";
      /** With "split", the members that are cut off still reach each other. */
      readonly mode: "drop" | "interfaceDown" | "split";
      readonly holdMs: number | null;
    }
);

export interface FaultInjectionSchedule {
  readonly seed: number;
  readonly version: string;
  readonly size: number;
  readonly logFormat: "text" | "json";
  readonly electionMs: number;
  /** The value of `--pre-vote`, which etcd has since 3.4. */
  readonly preVote: boolean;
  readonly faults: readonly ScheduledFault[];
  /** If set, a fault follows this long after the previous one's election, before the cluster settles. */
  readonly faultGapMs?: number;
}

/** The releases that log JSON and enable PreVote by default. */
export const currentReleases = ["3.5.36", "3.6.17", "3.7.4"];
export const hasCurrentDefaults = (version: string): boolean => currentReleases.includes(version);

/** The etcd versions to record. By default, seeds cycle through this list. */
const releases = [
  "3.4.16",
  "3.1.12",
  "3.1.12",
  "3.4.16",
  "3.2.21",
  "3.1.12",
  "3.3.15",
  "3.4.16",
  "3.1.12",
  "3.1.12",
  "3.2.21",
  "3.4.16",
  "3.1.12",
  "3.3.15",
  "3.4.16",
];

const versionsWithoutTransfer = ["3.1.12", "3.2.21"];

/**
 * Returns a function that draws a number from 0 up to, but not including, 1. The generator is
 * mulberry32, and must stay so: recordings name their schedules by seed.
 */
export function createSeededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** Returns a function that picks a random item from a non-empty list. The seed determines its choices. */
export function createSeededPicker(seed: number): <Item>(items: readonly Item[]) => Item {
  const random = createSeededRandom(seed);
  return (items) => {
    const item = items[Math.floor(random() * items.length)];
    if (item === undefined) throw new Error("nothing to pick from");
    return item;
  };
}

/**
 * Generates the schedule for a seed. The schedule is deterministic, but the servers' randomized
 * timeouts still differ between runs.
 */
export function generateFaultInjectionSchedule(
  seed: number,
  version = releases[seed % releases.length]!,
): FaultInjectionSchedule {
  const pick = createSeededPicker(seed);
  const isCurrent = hasCurrentDefaults(version);
  const electionMs = isCurrent ? 1000 : pick([1000, 1000, 1000, 1500]);
  const kinds: Exclude<ScheduledFault["kind"], "slowDisks">[] = [
    "kill",
    "kill",
    "stop",
    "pause",
    "pause",
    "partition",
    "partition",
    "partition",
  ];
  kinds.push("restart", "restart", "restart", "rollingRestart", "addMember", "removeMember");
  if (!versionsWithoutTransfer.includes(version)) kinds.push("transfer", "transfer");

  function generateFault(): ScheduledFault {
    const kind = pick(kinds);
    const target = pick<FaultTargetRole>(["leader", "follower"]);
    const holdMs = Math.min(pick([6, 8, 10, 14, 30]) * electionMs, 35_000);
    switch (kind) {
      case "kill":
      case "stop":
        return { kind, target: pick<FaultTargetRole>([target, target, target, "majority"]) };
      case "restart":
        return {
          kind,
          target: pick<FaultTargetRole>([target, target, target, target, "majority", "all"]),
          signal: pick(["SIGKILL", "SIGTERM"] as const),
          holdMs: pick([1000, 3000, holdMs]),
        };
      case "rollingRestart":
        return { kind, target: "all", holdMs: pick([500, 3000]) };
      case "pause":
        return { kind, target, holdMs };
      case "partition":
        return {
          kind,
          target,
          mode: pick(["drop", "interfaceDown"] as const),
          holdMs: pick([holdMs, holdMs, holdMs, null]),
        };
      case "transfer":
        return { kind, target: "leader" };
      case "addMember":
        return { kind, target: "follower" };
      case "removeMember":
        return { kind, target };
    }
  }

  const isEtcd34 = version.startsWith("3.4.");
  return {
    seed,
    version,
    electionMs,
    size: pick([3, 3, 5]),
    logFormat: isCurrent || (isEtcd34 && pick([false, true])) ? "json" : "text",
    preVote: isCurrent || (isEtcd34 && pick([false, false, true])),
    faults: Array.from(
      { length: pick([0, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 3, 3, 3]) },
      generateFault,
    ),
  };
}

/**
 * Generates a schedule in which the leader's disk stalls for longer than most election timeouts,
 * while some or all followers have slow disks too. Even seeds have three members, odd ones five.
 */
export function generateSlowDiskSchedule(seed: number, version = "3.4.16"): FaultInjectionSchedule {
  const pick = createSeededPicker(seed);
  const size = seed % 2 === 0 ? 3 : 5;
  const followers = Array.from({ length: pick([size - 2, size - 1]) }, () =>
    pick([100, 300, 300, 600]),
  );
  const syncMs = [pick([1600, 2000, 2600]), ...followers];
  return {
    ...generateFaultInjectionSchedule(seed, version),
    size,
    electionMs: 1000,
    preVote:
      hasCurrentDefaults(version) || (version.startsWith("3.4.") && pick([false, true, true])),
    faults: [{ kind: "slowDisks", target: "leader", syncMs, holdMs: 6000 }],
  };
}

/**
 * Generates a schedule that is easy to blame on the wrong fault or member. Seeds cycle through two
 * faults in quick succession with three members, the same with five, and a split of two against three.
 */
export function generateCompoundSchedule(seed: number, version = "3.4.16"): FaultInjectionSchedule {
  const pick = createSeededPicker(seed);
  const size = seed % 3 === 0 ? 3 : 5;
  const preVote =
    (hasCurrentDefaults(version) || version.startsWith("3.4.")) && pick([false, true]);
  const cutOff = (target: FaultTargetRole): ScheduledFault => ({
    kind: "partition",
    target,
    mode: "split",
    holdMs: pick([5000, 6000]),
  });
  const restart = (target: FaultTargetRole): ScheduledFault => ({
    kind: "restart",
    target,
    signal: "SIGKILL",
    holdMs: pick([6000, 9000]),
  });
  const killLeader: ScheduledFault = { kind: "kill", target: "leader" };
  const cutOffLeader = cutOff(size === 5 ? "leaderAndFollower" : "leader");
  // With PreVote, followers rejoin without an outage.
  const rejoins = preVote ? [] : [cutOff(size === 5 ? "twoFollowers" : "follower")];
  const faults =
    seed % 3 === 2
      ? [pick([cutOffLeader, ...rejoins, ...rejoins])]
      : [
          pick([killLeader, ...rejoins, ...rejoins]),
          pick([restart("majority"), restart("leader"), cutOffLeader]),
        ];
  const faultGapMs = pick([300, 800, 2500]);
  return {
    ...generateFaultInjectionSchedule(seed, version),
    size,
    electionMs: 1000,
    preVote,
    faults,
    faultGapMs,
  };
}
