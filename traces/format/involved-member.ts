import type { NodeId } from "#model/raft/ids.ts";
import type { RaftLog } from "#model/raft/node.ts";

/** The entry at an index of a log. */
interface Entry {
  readonly log: RaftLog;
  readonly index: number;
}

/**
 * A member's part in a violation, such as "n1 leads term 5". An invariant lists these, and an HTML
 * report highlights them.
 */
export type InvolvedMember = { readonly member: NodeId } & (
  | { readonly kind: "leads" | "isInTerm" | "fallsBack" | "losesVote"; readonly term: number }
  | { readonly kind: "votes"; readonly term: number; readonly vote: NodeId }
  | { readonly kind: "holds"; readonly log: RaftLog; readonly indexes: readonly number[] }
  | ({ readonly kind: "commits" } & Entry)
  | ({ readonly kind: "leadsWith" | "leadsWithout"; readonly term: number } & Entry)
  | { readonly kind: "loses" | "appendsAgain" | "uncommits"; readonly index: number }
  | { readonly kind: "readsStale"; readonly index: number; readonly floor: number }
  | { readonly kind: "panics" }
);
