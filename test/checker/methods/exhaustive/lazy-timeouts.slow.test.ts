/** The slow cases of lazy-timeouts.test.ts. */

import { testLazyAgainstEager } from "./lazy-timeouts.support.ts";

testLazyAgainstEager([
  ["etcd-3.1.4", 2, 8, [1, 3]],
  ["etcd-3.1.4+prevote", 2, 9, [0, 4]],
  ["etcd-3.4", 2, 9, [2, 5]],
  ["raft-basic", 2, 9, [2, 5]],
  ["etcd-3.1.4", 3, 6, [4]],
  ["etcd-3.4+prevote", 3, 5, [1]],
]);
