/** Shared by safety.test.ts and safety.slow.test.ts. */

import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";

/** The first election of a cluster, a restart of c3, and a second election. */
export const legal = `
a1 is starting a new election at term 1
a1 became candidate at term 2
a1 received MsgVoteResp from a1 at term 2
a1 [logterm: 1, index: 3] sent MsgVote request to b2 at term 2
a1 [logterm: 1, index: 3] sent MsgVote request to c3 at term 2
b2 [term: 1] received a MsgVote message with higher term from a1 [term: 2]
b2 became follower at term 2
b2 [logterm: 1, index: 3, vote: 0] cast MsgVote for a1 [logterm: 1, index: 3] at term 2
a1 received MsgVoteResp from b2 at term 2
a1 has received 2 MsgVoteResp votes and 0 vote rejections
a1 became leader at term 2
c3 [term: 1] received a MsgApp message with higher term from a1 [term: 2]
c3 became follower at term 2
c3 became follower at term 2
newRaft c3 [peers: [], term: 2, commit: 20, applied: 0, lastindex: 20, lastterm: 2]
b2 is starting a new election at term 2
b2 became candidate at term 3
b2 received MsgVoteResp from b2 at term 3
b2 [logterm: 2, index: 30] sent MsgVote request to a1 at term 3
b2 [logterm: 2, index: 30] sent MsgVote request to c3 at term 3
c3 [term: 2] received a MsgVote message with higher term from b2 [term: 3]
c3 became follower at term 3
c3 [logterm: 2, index: 20, vote: 0] cast MsgVote for b2 [logterm: 2, index: 30] at term 3
b2 received MsgVoteResp from c3 at term 3
b2 has received 2 MsgVoteResp votes and 0 vote rejections
b2 became leader at term 3`;

export const readLog = (text: string) =>
  readLogHistoryOrThrow({ name: "raft.log", text: text.trim().replaceAll(/^/gm, "INFO ") });
