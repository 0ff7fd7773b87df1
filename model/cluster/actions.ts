/** The actions that label the transitions of a cluster. */

import type { BrokenLink } from "./member.ts";
import type { ConfChange } from "../raft/node.ts";
import type { NodeId } from "../raft/ids.ts";
import type { TimeoutDraws } from "../raft/inputs.ts";
import type { Message } from "../raft/message.ts";

export const clusterActionKinds = [
  "tick",
  "deliver",
  "duplicate",
  "lose",
  "propose",
  "transfer",
  "change",
  "crash",
  "restart",
  "peersConnect",
  "advance",
  "isolate",
  "cut",
  "heal",
  "pause",
  "resume",
  "read",
  "retryRead",
] as const;

/** One step of a trace: what happens, and at which member. */
export type ClusterAction =
  /**
   * `fires` says whether an undrawn timeout expires on this tick; it is false if there is no
   * choice.
   */
  | {
      readonly kind: "tick";
      readonly member: NodeId;
      readonly fires: boolean;
      readonly draws: TimeoutDraws;
    }
  /** "duplicate" delivers a message and leaves a copy in the channel. */
  | {
      readonly kind: "deliver" | "duplicate";
      readonly member: NodeId;
      readonly message: Message;
      readonly draws: TimeoutDraws;
    }
  | { readonly kind: "lose"; readonly member: NodeId; readonly message: Message }
  | { readonly kind: "propose"; readonly member: NodeId; readonly draws: TimeoutDraws }
  /** A client read at this member, or the server's retry of its ReadIndex request. */
  | {
      readonly kind: "read" | "retryRead";
      readonly member: NodeId;
      /** The ID of the ReadIndex request. */
      readonly context: string;
      readonly draws: TimeoutDraws;
    }
  | {
      readonly kind: "transfer";
      readonly member: NodeId;
      readonly to: NodeId;
      readonly draws: TimeoutDraws;
    }
  /** A membership change that an operator requests. */
  | {
      readonly kind: "change";
      readonly member: NodeId;
      readonly change: ConfChange;
      readonly draws: TimeoutDraws;
    }
  | { readonly kind: "crash" | "peersConnect"; readonly member: NodeId }
  /** Affects `link` if it is given, and otherwise all links of the member. */
  | {
      readonly kind: "isolate" | "cut" | "heal";
      readonly member: NodeId;
      readonly link?: BrokenLink;
    }
  /** A paused member misses one tick per "pause" action, until "resume". */
  | { readonly kind: "pause" | "resume"; readonly member: NodeId }
  | {
      readonly kind: "restart";
      readonly member: NodeId;
      readonly advance: number;
      readonly draws: TimeoutDraws;
    }
  /** One of the ticks by which etcd fast-forwards a restarted member's timer. No time passes. */
  | {
      readonly kind: "advance";
      readonly member: NodeId;
      readonly fires: boolean;
      readonly draws: TimeoutDraws;
    };
