/**
 * Tests that deferring the draw of a timeout (lazy) gives the same probabilities as drawing it at
 * every reset (eager). Time is measured in tick rounds, in which every member ticks once.
 */

import { testLazyAgainstEager } from "./lazy-timeouts.support.ts";

testLazyAgainstEager([
  ["etcd-3.1.4", 2, 6, [1]],
  ["etcd-3.1.4+prevote", 2, 9, [0]],
]);
