/** Tests the reduction that orders deliveries against the unreduced search. */

import { testDeliveryOrder } from "./delivery-order.support.ts";

testDeliveryOrder([
  ["etcd-3.6", { electionTick: 3 }],
  ["mutant:no-log-comparison-in-votes", { electionTick: 3, maxCampaigns: 1 }],
]);
