/** The slow cases of delivery-order.test.ts. */

import { testDeliveryOrder } from "./delivery-order.support.ts";

const oneCampaign = { electionTick: 3, maxCampaigns: 1 };

testDeliveryOrder([
  ["etcd-3.1.4", { electionTick: 3 }],
  ["etcd-3.1.4+prevote", { electionTick: 3, loss: 1 }],
  ["etcd-3.5", { ...oneCampaign, members: 4 }],
  ["etcd-3.6", { electionTick: 3, broken: ["1->3"] }],
  ["etcd-3.5", { ...oneCampaign, crashes: 1, restarts: 1 }],
  ["etcd-3.6", { ...oneCampaign, partitions: 1 }],
  ["etcd-3.6", { ...oneCampaign, proposals: 1 }],
  ["mutant:minority-quorum", oneCampaign],
  ["mutant:truncates-committed-entries", oneCampaign],
]);
