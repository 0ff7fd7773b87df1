/** The state used while translating one server's hashicorp/raft log into etcd events. */

import type {
  HashicorpLineWithIdResolver,
  UnreachableFollowersAndTimeouts,
  TermsByLogRecord,
  WonElection,
} from "./elections.ts";
import type { HashicorpLineKind } from "./lines.ts";

/** Facts derived from the logs of all servers. */
export interface HashicorpClusterFacts {
  readonly terms: TermsByLogRecord;
  readonly elections: readonly WonElection[];
  readonly contactFailures: UnreachableFollowersAndTimeouts;
}

/** The state of a server as inferred from the lines translated so far. */
export interface HashicorpTranslationState extends HashicorpClusterFacts {
  readonly id: string;
  readonly lines: readonly HashicorpLineWithIdResolver[];
  /** The members of the Serf gossip pool that are Raft servers rather than clients. */
  readonly servers: ReadonlySet<string>;
  readonly hasPreVote: boolean;
  /** The first address that the server logged for itself. */
  readonly address: string | undefined;
  /** The leader named by the last heartbeat timeout, or "". */
  timedOutLeader: string;
  /**
   * The number of failed replication requests to each peer before the first line about the server's
   * role.
   */
  readonly failedRequestCounts: Map<string, number>;
  term: number;
  role: "follower" | "candidate" | "leader";
  lead: string | null;
  /** The leader whose heartbeats stopped, or null. */
  lostLeader: string | null;
  /** The kind of the latest line about the server's role, or null if there was none. */
  lastRoleKind: HashicorpLineKind | null;
  /**
   * Whether an earlier line shows that the server had Raft state, such as a configuration or a
   * known leader.
   */
  hasHadData: boolean;
}
