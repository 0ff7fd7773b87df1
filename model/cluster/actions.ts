/** The actions that label the transitions of a cluster. */

import type { BrokenLink } from "./member.ts";
import type { ConfChange } from "../raft/node.ts";
import type { NodeId } from "../raft/ids.ts";
import type { TimeoutDraws } from "../raft/inputs.ts";
import type { Message } from "../raft/message.ts";

export const actionKinds = [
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
  "readAgain",
] as const;

export type Action =
  /** `fires`: does an open timeout that this tick reaches expire? false where it does not matter. */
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
  /** A client asks this member to read; or the member has waited too long for its leader, and asks again. */
  | {
      readonly kind: "read" | "readAgain";
      readonly member: NodeId;
      /** The request's id. */
      readonly context: string;
      readonly draws: TimeoutDraws;
    }
  | {
      readonly kind: "transfer";
      readonly member: NodeId;
      readonly to: NodeId;
      readonly draws: TimeoutDraws;
    }
  /** An operator's change of the membership. */
  | {
      readonly kind: "change";
      readonly member: NodeId;
      readonly change: ConfChange;
      readonly draws: TimeoutDraws;
    }
  | { readonly kind: "crash" | "peersConnect"; readonly member: NodeId }
  /** Of one link, or of all links of the member. */
  | {
      readonly kind: "isolate" | "cut" | "heal";
      readonly member: NodeId;
      readonly link?: BrokenLink;
    }
  /** It stands still while the others tick once; in the end it goes on. */
  | { readonly kind: "pause" | "resume"; readonly member: NodeId }
  | {
      readonly kind: "restart";
      readonly member: NodeId;
      readonly advance: number;
      readonly draws: TimeoutDraws;
    }
  /** One of the ticks that a restarted server makes up at once; no time passes. */
  | {
      readonly kind: "advance";
      readonly member: NodeId;
      readonly fires: boolean;
      readonly draws: TimeoutDraws;
    };
