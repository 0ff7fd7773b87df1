/** Builds on the model's step function: one member ticks, and every message arrives at once. */

import { createMembers, step } from "quorate";

const members = createMembers({ variant: "etcd-3.4+prevote", scenario: "bootstrap" });
const [first] = members;
if (first === undefined) throw new Error("the cluster has no members");
while (first.node.role !== "leader") {
  const ticked = step(first.node, { kind: "tick", fires: false, draws: [] }, first.rules);
  first.node = ticked.node;
  const inFlight = [...ticked.sent];
  for (const message of inFlight) {
    const receiver = members[message.to - 1];
    if (receiver === undefined) continue;
    const result = step(receiver.node, { kind: "deliver", message, draws: [] }, receiver.rules);
    receiver.node = result.node;
    inFlight.push(...result.sent);
  }
}
for (const { name, node } of members) console.log(name, node.role, node.term, node.commit);
// mn-0 leader 1 1
// mn-1 follower 1 1
// sn-2 follower 1 1
