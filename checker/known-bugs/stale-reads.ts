/** Bugs in which a client reads stale data. */

import type { SearchConfigOverrides } from "../../model/cluster/config.ts";
import type { KnownBug } from "./known-bug.ts";

/** An asynchronous network with unbounded clock skew. */
const anyTime: SearchConfigOverrides = { delay: "async", skew: "async" };

const oneRead = { extends: "reads", budgets: { reads: 1, readRetries: 0 } };

export const staleReadBugs: readonly KnownBug[] = [
  {
    name: "etcd-741-stale-read",
    title: "A deposed leader serves stale reads",
    description:
      "A leader serves reads from its local state. Meanwhile the others have elected a new leader and write " +
      "there, and the old one goes on answering with stale data.",
    source:
      "etcd 0.4 (etcd#741, 2014); every Raft that reads from its leader without asking others",
    extends: "etcd-3.4",
    rules: { checkQuorum: false },
    bug: { readOnly: "leaseBased" },
    fix: {},
    fixDescription:
      "Before a leader answers, a quorum confirms that it still leads (Raft dissertation §6.4).",
    start: oneRead,
    searchConfig: anyTime,
    property: "LinearizableReads",
  },
  {
    name: "etcd-7331-early-read",
    title: "A new leader serves reads before its first commit",
    description:
      "A new leader has every committed entry, but does not know yet that the last ones are committed. A " +
      "quorum confirms that it leads, and so it answers a read without them.",
    source: "etcd 3.1.0 and 3.1.1 (etcd#7331, 2017)",
    extends: "etcd-3.1.4",
    bug: { earlyRead: "answered" },
    fix: {},
    fixDescription:
      "A leader answers only once it has committed an entry of its own term (etcd 3.1.2).",
    start: oneRead,
    searchConfig: anyTime,
    property: "LinearizableReads",
  },
  {
    name: "etcd-20418-read-retry",
    title: "A retried ReadIndex request accepts an old acknowledgement",
    description:
      "A server waits too long for its leader, and asks again with the same id. A late answer to the first " +
      "request then seems to confirm the second one, and all reads before it. But the leader is deposed by now.",
    source: "etcd 3.4.20 to 3.4.41, 3.5.0 to 3.5.27 and 3.6.0 to 3.6.8 (etcd#20418, 2025)",
    extends: "etcd-3.4",
    bug: { repeatedRead: "sameId" },
    fix: {},
    fixDescription: "Each request has an id of its own (etcd 3.4.42, 3.5.28 and 3.6.9).",
    start: "reads",
    searchConfig: anyTime,
    property: "LinearizableReads",
  },
];
