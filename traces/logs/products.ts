/**
 * The differences between the supported servers: their timing, and the commands and settings that a
 * diagnosis recommends.
 */

export interface ProductProfile {
  readonly name: ServerProduct;
  readonly library: "etcd" | "hashicorp";
  /**
   * True if the diagnosis of this product has not met the accuracy target on real servers (see
   * test/integration/incidents/README.md).
   */
  readonly experimental: boolean;
  readonly defaultElectionMs: number;
  /** The typical time from a leader's failure to the first campaign, in election timeouts. */
  readonly detectionTimeouts: number;
  /**
   * The typical time that a leader takes to step down after losing its quorum, in election
   * timeouts.
   */
  readonly stepDownTimeouts: number;
  /**
   * How long a new leader must remain leader for an outage to be considered over, in election
   * timeouts.
   */
  readonly stableTimeouts: number;
  /**
   * The maximum delay between a connection failure and the log line that reports it. This is the
   * transport's timeout plus a margin.
   */
  readonly reportDelayMs: number;
  /** The command that lists the cluster's members. */
  readonly listMembers: string;
  /** The command that transfers leadership. */
  readonly transferLeadership: string;
  /** The setting that controls the election timeout. */
  readonly timeoutSetting: string;
  /** The setting that controls the address advertised to peers. */
  readonly advertiseSetting: string;
}

export const productProfiles: Readonly<Record<"etcd", ProductProfile>> = {
  etcd: {
    name: "etcd",
    library: "etcd",
    experimental: false,
    defaultElectionMs: 1000,
    detectionTimeouts: 1,
    stepDownTimeouts: 1.5,
    stableTimeouts: 2,
    reportDelayMs: 6000,
    listMembers: "etcdctl member list",
    transferLeadership: "etcdctl move-leader",
    timeoutSetting: "--election-timeout",
    advertiseSetting: "--initial-advertise-peer-urls",
  },
};

export type ServerProduct = "etcd" | "Consul" | "Nomad" | "Vault" | "hashicorp/raft";
