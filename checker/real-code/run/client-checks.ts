/**
 * Checks what clients see. Each write is a different number, and a state machine is the list of the numbers
 * that it has applied. So all lists must be prefixes of one, and a read is described by the length that it saw.
 */

import { createResponseError } from "#checker/real-code/protocol/lines.ts";
import type { AdapterResponse, Command } from "#checker/real-code/protocol/schema.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { lastIndexOf, type MemberState } from "./member-state.ts";
import type { Fail } from "./properties.ts";
import { isRestartOp } from "./schedule.ts";

export type ClientEvents = Pick<AdapterResponse, "acked" | "refused" | "unknown" | "reads">;

/** A write or a read, with what was known when it began. */
export interface ClientRequest {
  readonly op: "propose" | "read";
  readonly id: number;
  readonly member: number;
  /** The state of that member. */
  readonly state: MemberState;
  readonly seenLength: number;
  readonly ackCount: number;
}

export class ClientChecks {
  /** The longest list that any member has applied. */
  readonly chosen: number[] = [];
  /** How much of that list some client has seen, through an acknowledgment or a read. */
  seenLength = 0;
  lastAnsweredRead = 0;
  readonly answeredReads = new Set<number>();
  /** The requests that have no answer, and whose member has not restarted since. */
  readonly waiting = new Set<ClientRequest>();

  readonly #requests = new Map<number, ClientRequest>();
  /** The member that was first to apply each write of `chosen`. */
  readonly #firstAppliers: number[] = [];
  readonly #acked: number[] = [];
  readonly #refused = new Set<number>();
  /** Whether the network has delivered some message twice. */
  hasDuplicates = false;

  constructor(private readonly fail: Fail) {}

  check(command: Command, before: MemberState, after: MemberState, events: ClientEvents): void {
    const { op, member, arg } = command;
    if (op === "propose" || op === "read") this.#begin(op, arg, member, before);

    const { applied } = after;
    if (applied !== before.applied) this.#checkApplied(member, applied);
    if (applied.length < before.applied.length && !isRestartOp(op))
      this.fail(
        "AppliedNeverShrinks",
        `member ${member} went back from ${formatCountWithNoun(before.applied.length, "applied write")} to ${applied.length}, without a restart`,
      );

    const { acked, refused, unknown, reads } = events;
    if (acked)
      for (const id of acked) this.#checkAck(this.#end(command, "acked", id), member, after);
    if (refused)
      for (const id of refused) this.#checkRefusal(this.#end(command, "refused", id), member);
    if (unknown) for (const id of unknown) this.#end(command, "unknown", id);
    if (reads)
      for (const [id, length] of reads)
        this.#checkRead(this.#end(command, "reads", id!), member, length!);

    if (isRestartOp(op))
      for (const request of this.waiting)
        if (request.member === member) this.waiting.delete(request);
  }

  #begin(op: ClientRequest["op"], id: number, member: number, state: MemberState): void {
    const { seenLength } = this;
    const counts = { seenLength, ackCount: this.#acked.length };
    const request = { op, id, member, state, ...counts };
    this.#requests.set(id, request);
    this.waiting.add(request);
  }

  /** @throws UsageError if no such request was made. */
  #end(command: Command, field: keyof ClientEvents, id: number): ClientRequest {
    const request = this.#requests.get(id);
    const { ops, noun } = requestsByField[field];
    if (request === undefined || !ops.includes(request.op))
      throw createResponseError(command, `${field}: expected ${noun}, got ${id}.`);
    this.waiting.delete(request);
    return request;
  }

  #checkApplied(member: number, applied: readonly number[]): void {
    for (let i = 0; i < applied.length; i += 1) {
      const write = applied[i]!;
      if (i === this.chosen.length) {
        this.chosen.push(write);
        this.#firstAppliers.push(member);
      } else if (this.chosen[i] === write) {
        continue;
      } else {
        const other = this.#firstAppliers[i] === member ? "it" : `member ${this.#firstAppliers[i]}`;
        this.fail(
          "StateMachineSafety",
          `member ${member} applied write ${write} where ${other} had applied write ${this.chosen[i]}`,
        );
      }
      this.#checkNewWrite(member, write, applied.slice(0, i));
    }
  }

  /** Checks a write that no member has applied at this position before. */
  #checkNewWrite(member: number, write: number, predecessors: readonly number[]): void {
    const request = this.#requests.get(write);
    if (request?.op !== "propose")
      return this.fail(
        "OnlyProposedValues",
        `member ${member} applied ${write}, which nobody proposed`,
      );
    if (this.#refused.has(write))
      this.fail("RefusedWritesVanish", `member ${member} applied the refused write ${write}`);

    // The network may have duplicated a write that a member has passed on.
    if (!this.hasDuplicates && predecessors.includes(write))
      this.fail(
        "OnlyProposedValues",
        `member ${member} applied write ${write} twice, although it was proposed once and no message was duplicated`,
        "twice",
      );

    const lost = this.#findMissedAck(request, predecessors);
    if (lost !== undefined)
      this.fail(
        "AckedWritesSurvive",
        `member ${member} applied write ${write} without write ${lost}, which was acknowledged before that one began`,
      );
  }

  /** Returns a write that was acknowledged before the request began, and is not among these. */
  #findMissedAck({ ackCount }: ClientRequest, writes: readonly number[]): number | undefined {
    return this.#acked.slice(0, ackCount).find((write) => !writes.includes(write));
  }

  /**
   * A write may be acknowledged before any member has applied it. Its index is then unknown, but lies beyond the
   * log that its leader had before it.
   */
  #checkAck({ id, member, state: then }: ClientRequest, acker: number, now: MemberState): void {
    this.#acked.push(id);
    const position = this.chosen.indexOf(id);
    this.seenLength = Math.max(this.seenLength, position + 1);
    if (position !== -1) return;

    const hasLedSince = acker === member && then.isLeader && now.isLeader && now.term === then.term;
    if (!hasLedSince || now.term === undefined) return;
    if (then.log === undefined || now.commit === undefined) return;
    if (now.commit <= lastIndexOf(then.log))
      this.fail(
        "AckedWritesCommitted",
        `member ${member} acknowledged write ${id}, which comes after index ${lastIndexOf(then.log)}, while its commit index was ${now.commit}`,
      );
  }

  #checkRefusal({ id }: ClientRequest, member: number): void {
    this.#refused.add(id);
    if (this.chosen.includes(id))
      this.fail("RefusedWritesVanish", `member ${member} refused write ${id}, which was applied`);
  }

  #checkRead(request: ClientRequest, member: number, length: number): void {
    if (length < request.seenLength)
      this.fail(
        "LinearizableReads",
        `a read at member ${member} saw ${formatCountWithNoun(length, "write")}, but a client had seen ${request.seenLength} before it began`,
      );
    // `seenLength` lacks a write that was acknowledged before any member had applied it.
    const missed = this.#findMissedAck(request, this.chosen.slice(0, length));
    if (missed !== undefined)
      this.fail(
        "LinearizableReads",
        `a read at member ${member} missed write ${missed}, which was acknowledged before it began`,
      );
    this.lastAnsweredRead = Math.max(this.lastAnsweredRead, request.id);
    this.answeredReads.add(request.id);
    this.seenLength = Math.max(this.seenLength, length);
  }
}

const writes = { ops: ["propose"], noun: "writes that were proposed" };
const requestsByField: Record<keyof ClientEvents, { ops: readonly string[]; noun: string }> = {
  acked: writes,
  refused: writes,
  unknown: { ops: ["propose", "read"], noun: "writes and reads that have begun" },
  reads: { ops: ["read"], noun: "reads that have begun" },
};
