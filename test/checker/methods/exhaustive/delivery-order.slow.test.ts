/** The slow cases of delivery-order.test.ts. */

import { testDeliveryOrder } from "./delivery-order.support.ts";

const oneCampaign = { electionTick: 3, maxCampaigns: 1 };
const faultless = { crashes: 0, restarts: 0, proposals: 0 };

testDeliveryOrder([
  ["etcd-3.1.4", { electionTick: 3 }],
  ["etcd-3.1.4+prevote", { electionTick: 3, loss: 1 }],
  ["etcd-3.5", { electionTick: 3, members: 4 }],
  ["etcd-3.6", { electionTick: 3, broken: ["1->3"] }],
  ["etcd-3.5", { ...oneCampaign, crashes: 1, restarts: 1 }],
  ["etcd-3.6", { ...oneCampaign, partitions: 1, proposals: 1 }],
  ["mutant:minority-quorum", { scenario: "bootstrap", ...faultless, maxCampaigns: 2 }],
  ["mutant:commits-older-term-by-counting", { scenario: "figure-8", maxCampaigns: 1 }],
  ["mutant:append-without-consistency-check", { scenario: "figure-8", maxCampaigns: 1 }],
  ["mutant:truncates-committed-entries", oneCampaign],
]);
