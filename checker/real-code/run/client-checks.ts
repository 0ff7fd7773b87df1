/**
 * Checks the properties that a client would notice, such as a lost write or a stale read.
 *
 * Every write has a unique value, and a state machine is just the list of the values that it has applied.
 * That makes linearizability cheap to check. All lists must be prefixes of one list, and a read is fully
 * described by the length of the prefix that it saw. For example, if [v1, v2] has been applied and v2 has
 * been acknowledged, a read that starts afterwards must see a length of at least 2.
 */

import { createResponseError } from "#checker/real-code/protocol/lines.ts";
import type { Command } from "#checker/real-code/protocol/schema.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { labelMember, labelValue } from "./labels.ts";
import { lastIndexOf, type MemberState } from "./member-state.ts";
import type { ClientEvents, Observation } from "./observation.ts";
import type { Fail } from "./properties.ts";
import { isRestartOp } from "./schedule.ts";

/** A write or a read, together with what was known when it started. */
export interface ClientRequest {
  readonly op: "propose" | "read";
  readonly id: number;
  readonly member: number;
  /** The ID of the step that submitted it. */
  readonly step: number;
  /** The state of `member` just before that step. */
  readonly state: MemberState;
  /** The value of `ClientChecks.seenLength` at that time. */
  readonly seenLength: number;
  /** The number of writes that had been acknowledged. */
  readonly ackCount: number;
}

export class ClientChecks {
  /** The longest list that any member has applied. */
  readonly chosen: number[] = [];
  /** The length of the prefix of `chosen` that some client has seen, through an acknowledgment or a read. */
  seenLength = 0;
  /** The highest ID of a read that has been served. */
  lastAnsweredRead = 0;
  readonly answeredReads = new Set<number>();
  /** The requests that have no result yet, and whose member has not restarted since. */
  readonly waiting = new Set<ClientRequest>();

  readonly #requests = new Map<number, ClientRequest>();
  /** For each position in `chosen`, the member that applied it first. */
  readonly #firstAppliers: number[] = [];
  /** In the order of their acknowledgments. */
  readonly #acked: number[] = [];
  readonly #refused = new Set<number>();
  /** The ID of the latest step that sent a message which the network then duplicated. */
  #lastDuplicatedStep = -1;

  /** @param retriesWrites - Whether the adapter has declared that it may submit a write again. */
  constructor(
    private readonly fail: Fail,
    private readonly retriesWrites: boolean,
  ) {}

  check({ command, step, before, after, delivered, clientEvents }: Observation): void {
    const { op, member, arg } = command;
    if (op === "propose" || op === "read") this.#startRequest(op, arg, member, step, before);
    if (delivered !== undefined && delivered.deliveries > 1)
      this.#lastDuplicatedStep = Math.max(this.#lastDuplicatedStep, delivered.cause);

    const { applied } = after;
    if (applied !== before.applied) this.#checkApplied(member, applied);
    if (applied.length < before.applied.length && !isRestartOp(op))
      this.fail(
        "AppliedNeverShrinks",
        `${labelMember(member)} went from ${formatCountWithNoun(before.applied.length, "applied write")} back to ${applied.length} without a restart`,
      );

    const { acked, refused, unknown, reads } = clientEvents;
    if (acked)
      for (const id of acked) this.#checkAck(this.#endRequest(command, "acked", id), member, after);
    if (refused)
      for (const id of refused)
        this.#checkRefusal(this.#endRequest(command, "refused", id), member);
    if (unknown) for (const id of unknown) this.#endRequest(command, "unknown", id);
    if (reads)
      for (const [id, length] of reads)
        this.#checkRead(this.#endRequest(command, "reads", id!), member, length!);

    // A restart closes the connections of the member's clients, so they no longer wait.
    if (isRestartOp(op))
      for (const request of this.waiting)
        if (request.member === member) this.waiting.delete(request);
  }

  /**
   * Returns the highest log index that a leader has evidently treated as committed during a command,
   * because it applied or acknowledged a write at that index or beyond. Returns 0 if there is none.
   */
  findIndexActedOn({ member, before, after, clientEvents }: Observation): number {
    const writes = [...after.applied.slice(before.applied.length), ...(clientEvents.acked ?? [])];
    const indexes = writes.map((id) => {
      const request = this.#requests.get(id);
      return (request && findLowestIndex(request, member, after)) ?? 0;
    });
    return Math.max(0, ...indexes);
  }

  #startRequest(
    op: ClientRequest["op"],
    id: number,
    member: number,
    step: number,
    state: MemberState,
  ): void {
    const { seenLength } = this;
    const request = { op, id, member, step, state, seenLength, ackCount: this.#acked.length };
    this.#requests.set(id, request);
    this.waiting.add(request);
  }

  /** @throws UsageError if the adapter reports a result for a request that nobody made. */
  #endRequest(command: Command, field: keyof ClientEvents, id: number): ClientRequest {
    const request = this.#requests.get(id);
    const { ops, noun } = requestsByField[field];
    if (request === undefined || !ops.includes(request.op))
      throw createResponseError(command, `${field}: expected ${noun}, got ${id}.`);
    this.waiting.delete(request);
    return request;
  }

  #checkApplied(member: number, applied: readonly number[]): void {
    for (let i = 0; i < applied.length; i += 1) {
      const value = applied[i]!;
      if (value === this.chosen[i]) continue;

      if (i === this.chosen.length) {
        this.chosen.push(value);
        this.#firstAppliers.push(member);
      } else {
        const other = this.#firstAppliers[i]!;
        this.fail(
          "StateMachineSafety",
          `${labelMember(member)} applied ${labelValue(value)} at the position where ${other === member ? "it" : labelMember(other)} had applied ${labelValue(this.chosen[i]!)}`,
        );
      }
      this.#checkNewWrite(member, value, applied.slice(0, i));
    }
  }

  /** Checks a write that no member has applied at this position before. */
  #checkNewWrite(member: number, value: number, predecessors: readonly number[]): void {
    const event = `${labelMember(member)} applied ${labelValue(value)}`;
    const request = this.#requests.get(value);
    if (request?.op !== "propose")
      return this.fail("OnlyProposedValues", `${event}, which no client wrote`);

    if (this.#refused.has(value))
      this.fail("RefusedWritesVanish", `${event}, although that write had been refused`);

    if (predecessors.includes(value) && !this.#mayBeDuplicated(request))
      this.fail(
        "OnlyProposedValues",
        `${event} twice, although a client wrote it once and the network did not duplicate it. If writes are retried on purpose, the adapter must declare "retries"`,
        "twice",
      );

    const lost = this.#findMissedAck(request, predecessors);
    if (lost !== undefined)
      this.fail(
        "AckedWritesSurvive",
        `${event} without ${labelValue(lost)}, which had been acknowledged before the write of ${labelValue(value)} started`,
      );
  }

  /**
   * Raft does not detect duplicate requests, so a leader that receives a forwarded write twice appends it
   * twice. Only a message that was sent after the write started can have carried it.
   */
  #mayBeDuplicated(write: ClientRequest): boolean {
    return this.retriesWrites || this.#lastDuplicatedStep >= write.step;
  }

  /** Returns a write that was acknowledged before `request` started, but is missing from `values`. */
  #findMissedAck({ ackCount }: ClientRequest, values: readonly number[]): number | undefined {
    return this.#acked.slice(0, ackCount).find((value) => !values.includes(value));
  }

  #checkAck(write: ClientRequest, member: number, state: MemberState): void {
    this.#acked.push(write.id);
    const position = this.chosen.indexOf(write.id);
    this.seenLength = Math.max(this.seenLength, position + 1);
    if (position !== -1) return;

    // A leader may acknowledge a write before any member has applied it, but not before it is committed.
    const lowestIndex = findLowestIndex(write, member, state);
    if (lowestIndex !== undefined && state.commit !== undefined && state.commit < lowestIndex)
      this.fail(
        "AckedWritesCommitted",
        `${labelMember(member)} acknowledged ${labelValue(write.id)}, which is at index ${lowestIndex} or later, while its commit index was ${state.commit}`,
      );
  }

  #checkRefusal({ id }: ClientRequest, member: number): void {
    this.#refused.add(id);
    if (this.chosen.includes(id))
      this.fail(
        "RefusedWritesVanish",
        `${labelMember(member)} refused the write of ${labelValue(id)}, although it had been applied`,
      );
  }

  #checkRead(read: ClientRequest, member: number, length: number): void {
    const result = this.chosen.slice(0, length);
    const reportStale = (evidence: string): void =>
      this.fail(
        "LinearizableReads",
        `stale read on ${labelMember(member)}. The read returned ${formatValues(result)}, but ${evidence} before the read started`,
      );

    const missed = this.#findMissedAck(read, result);
    if (missed !== undefined)
      reportStale(`the write of ${labelValue(missed)} had been acknowledged`);
    else if (length < read.seenLength)
      reportStale(`a client had seen ${labelValue(this.chosen[length] ?? 0)}`);

    this.lastAnsweredRead = Math.max(this.lastAnsweredRead, read.id);
    this.answeredReads.add(read.id);
    this.seenLength = Math.max(this.seenLength, length);
  }
}

/**
 * Returns a lower bound for the log index of a write. The protocol does not report that index, but a
 * leader appends a write after the entries that it already had. Returns undefined unless `member`
 * received the write as a leader, and still leads the same term in `state`.
 */
function findLowestIndex(
  write: ClientRequest,
  member: number,
  state: MemberState,
): number | undefined {
  const { isLeader: wasLeader, term, log } = write.state;
  const hasLedSince = member === write.member && wasLeader && state.isLeader && state.term === term;
  if (!hasLedSince || term === undefined || log === undefined) return undefined;
  return lastIndexOf(log) + 1;
}

const maxShownValues = 5;

/** For example, "[v1, v2]". Of a long list we show only the end, which is where a stale read differs. */
function formatValues(values: readonly number[]): string {
  const shown = values.slice(-maxShownValues).map(labelValue);
  return `[${values.length > maxShownValues ? "…, " : ""}${shown.join(", ")}]`;
}

/** The requests that each field of a response may name, and what an error message calls them. */
const requestsByField: Record<keyof ClientEvents, { ops: readonly string[]; noun: string }> = {
  acked: { ops: ["propose"], noun: "writes that were proposed" },
  refused: { ops: ["propose"], noun: "writes that were proposed" },
  unknown: { ops: ["propose", "read"], noun: "writes and reads that have begun" },
  reads: { ops: ["read"], noun: "reads that have begun" },
};
