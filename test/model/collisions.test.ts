/** Specifies the messages during which a timeout is a collision. Their receiver follows member 2 in term 5. */

import { awaitsElectionMessage } from "../../model/cluster/collisions.ts";
import { buildInFlightMessage, buildMember } from "../support/builders.ts";
import { specify } from "../support/specify.ts";

function isPartOfElection(message: Parameters<typeof buildInFlightMessage>): boolean {
  const inbox = [buildInFlightMessage("MsgProp"), buildInFlightMessage(...message)];
  return awaitsElectionMessage(buildMember({ inbox }));
}

specify("a message is part of an election", isPartOfElection, {
  yes: {
    "a request for a vote": ["MsgVote"],
    "a pre-vote": ["MsgPreVoteResp"],
    "an append of a later term": ["MsgApp", { term: 6 }],
    "an append from a leader that is not yet known": ["MsgApp", { from: 3 }],
  },
  no: {
    "an append from the known leader": ["MsgApp"],
    "an append from a deposed leader": ["MsgApp", { from: 3, term: 4 }],
    "a heartbeat of a later term": ["MsgHeartbeat", { term: 6 }],
  },
});
