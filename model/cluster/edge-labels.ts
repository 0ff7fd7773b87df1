/** The bits that label an edge of the state graph, for the liveness and worst-case analyses. */

import type { NodeId } from "../raft/ids.ts";

export const edgeLabelBits = {
  /** A member increased its own term to stand for election. */
  campaign: 1,
  /** A member became leader. */
  election: 2,
  /** A leader became follower without having crashed or lost contact with a quorum. */
  deposition: 4,
  /** The slowest clock advanced: one tick has passed for every member that is up. */
  time: 8,
  /** The environment did something to the cluster: lost a message, crashed a member, cut it off … */
  fault: 16,
} as const;

/** The sender of the message that deposed a leader, in the bits above the flags; 0: no message. */
const senderShift = 5;

export const encodeSenderLabel = (sender: NodeId): number => sender << senderShift;
export const decodeSenderLabel = (edgeMarks: number): number => edgeMarks >> senderShift;
