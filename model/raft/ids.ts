/** Branded number types for terms, log indexes and member IDs, and their arithmetic. */

export type Term = number & { readonly __brand: "Term" };
export type LogIndex = number & { readonly __brand: "Index" };
/** A member number, counted from 1. As in etcd, 0 (`noNode`) means none. */
export type NodeId = number & { readonly __brand: "NodeId" };

export const asTerm = (value: number): Term => value as Term;
export const asLogIndex = (value: number): LogIndex => value as LogIndex;
export const asNodeId = (value: number): NodeId => value as NodeId;

export const noNode = asNodeId(0);
/** The term of a local message, which does not come from a peer (see `Step` in raft.go). */
export const noTerm = asTerm(0);
export const noIndex = asLogIndex(0);

export const incrementTerm = (value: Term): Term => asTerm(value + 1);
export const incrementIndex = (value: LogIndex): LogIndex => asLogIndex(value + 1);
export const decrementIndex = (value: LogIndex): LogIndex => asLogIndex(value - 1);
export const minIndex = (a: LogIndex, b: LogIndex): LogIndex => (a < b ? a : b);
export const maxIndex = (a: LogIndex, b: LogIndex): LogIndex => (a > b ? a : b);
