/** Defines the known etcd bugs in which a client reads stale data. */

import type { SearchConfigOverrides } from "../../model/cluster/config.ts";
import type { KnownBug } from "./known-bug.ts";

/** An asynchronous network with unbounded clock skew. */
const asyncNetwork: SearchConfigOverrides = { delay: "async", skew: "async" };

const oneRead = { extends: "reads", budgets: { reads: 1, readRetries: 0 } };

export const staleReadBugs: readonly KnownBug[] = [
  {
    name: "etcd-741-stale-read",
    title: "A deposed leader serves stale reads",
    description:
      "A leader serves reads from its local state. The other members elect a new leader and " +
      "commit new writes, while the old leader continues to return stale data.",
    source:
      "etcd 0.4 (etcd#741, 2014); any implementation that serves reads at the leader without a " +
      "quorum check",
    extends: "etcd-3.4",
    rules: { checkQuorum: false },
    bug: { readOnly: "leaseBased" },
    fix: {},
    fixDescription:
      "A leader confirms its leadership with a quorum before it serves a read (Raft " +
      "dissertation §6.4).",
    start: oneRead,
    searchConfig: asyncNetwork,
    property: "LinearizableReads",
  },
  {
    name: "etcd-7331-early-read",
    title: "A new leader serves reads before its first commit",
    description:
      "A new leader has every committed entry, but its commit index does not cover the latest " +
      "ones yet. After a quorum confirms its leadership, the leader serves a read that misses those " +
      "entries.",
    source: "etcd 3.1.0 and 3.1.1 (etcd#7331, 2017)",
    extends: "etcd-3.1.4",
    bug: { earlyRead: "answered" },
    fix: {},
    fixDescription:
      "A leader serves reads only after it has committed an entry of its own term (etcd 3.1.2).",
    start: oneRead,
    searchConfig: asyncNetwork,
    property: "LinearizableReads",
  },
  {
    name: "etcd-20418-read-retry",
    title: "A retried ReadIndex request accepts an old acknowledgement",
    description:
      "A server retries a ReadIndex request with the same ID. A delayed heartbeat response for " +
      "the first request then confirms the retry and all reads before it, although the leader " +
      "has been deposed.",
    source: "etcd 3.4.20 to 3.4.41, 3.5.0 to 3.5.27 and 3.6.0 to 3.6.8 (etcd#20418, 2025)",
    extends: "etcd-3.4",
    bug: { repeatedRead: "sameId" },
    fix: {},
    fixDescription: "Each retry has a new ID (etcd 3.4.42, 3.5.28 and 3.6.9).",
    start: "reads",
    searchConfig: asyncNetwork,
    property: "LinearizableReads",
  },
];
