/** Scripts an election: every message arrives at once, and the first timeout expires early. */

import { createCluster } from "quorate";

const cluster = createCluster("etcd-3.4+prevote", { scenario: "bootstrap" });
let state = cluster.initial;
while (state.members.some(({ commit }) => commit === 0)) {
  const actions = cluster.listActions(state);
  const next = actions.find((action) => action.kind === "tick" && action.fires) ?? actions[0];
  if (next === undefined) throw new Error("no action is enabled");
  state = cluster.step(state, next);
}
for (const { name, role, term, commit } of state.members) console.log(name, role, term, commit);
// mn-0 leader 1 1
// mn-1 follower 1 1
// sn-2 follower 1 1
