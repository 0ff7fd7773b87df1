/**
 * Turns the line with which a member responds into its state, its messages and its clients' results.
 *
 * Most commands change nothing. For example, a follower whose timer is still running responds to each
 * tick with the same line. So we remember each member's last line, and parse only a line that differs.
 *
 * The reader also collects the parts of a response that are not about Raft, such as logged errors.
 */

import { readPanic } from "#checker/real-code/protocol/error-output.ts";
import {
  createResponseError,
  parseMemberResponse,
  parseResponse,
} from "#checker/real-code/protocol/lines.ts";
import {
  responseSchema,
  type Command,
  type Hello,
  type MemberReport,
  type ReportedMessage,
  type ResetResponse,
} from "#checker/real-code/protocol/schema.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { labelMember } from "./labels.ts";
import { readMemberState, type MemberState } from "./member-state.ts";
import type { ClientEvents } from "./observation.ts";
import { describePanic } from "./panics.ts";
import { findResponseError } from "./response-errors.ts";
import { isRestartOp } from "./schedule.ts";
import type { StepCommand } from "./step-commands.ts";

export interface ParsedResponse {
  readonly line: string;
  readonly sent: readonly ReportedMessage[];
  readonly state: MemberState;
  readonly clientEvents: ClientEvents;
  readonly errorCount: number;
}

export interface LoggedErrors {
  count: number;
  /** The lines of the first error. They are safe to print and to save. */
  first?: readonly string[];
}

const protocolFields = new Set(Object.keys(responseSchema.properties));
const noClientEvents: ClientEvents = {};

export class ResponseReader {
  /** The fields that the protocol does not define, which are probably misspelled. */
  readonly unknownFields = new Set<string>();
  /** The tags of the known bugs that the adapter has reported. */
  readonly triggered = new Set<string>();
  readonly loggedErrors: LoggedErrors = { count: 0 };
  /** Indexed by member ID. */
  readonly #lastResponses: (ParsedResponse | undefined)[] = [];

  /** @param hideArguments - Removes the adapter's arguments, which may be secret, from a text that we will save. */
  constructor(
    private readonly hello: Hello,
    private readonly hideArguments: (text: string) => string,
  ) {}

  /**
   * @param isStalled - Whether the member's disk is stalled after the command.
   * @throws RunViolation if the member panicked, or UsageError if the response is invalid.
   */
  read(
    command: StepCommand,
    line: string,
    before: MemberState,
    isStalled: boolean,
  ): ParsedResponse {
    const { op, member } = command;
    // Only a stalled member may list jobs, so a line that was valid during a stall may be invalid after it.
    const endsStall = op === "sync" || isRestartOp(op);
    let response = this.#lastResponses[member];
    if (endsStall || line !== response?.line)
      response = this.#lastResponses[member] = this.#parse(command, line, before, isStalled);

    this.loggedErrors.count += response.errorCount;
    return response;
  }

  /** Returns the adapter's note about the options that it chose for this run, if it gave one. */
  readReset(command: Command, line: string): string | undefined {
    const { note, panic } = parseResponse(line, command) as ResetResponse;
    if (panic) throw describePanic("the adapter", panic, this.hideArguments(panic));
    return note ? toPlainLine(this.hideArguments(note)) : undefined;
  }

  #parse(
    command: StepCommand,
    line: string,
    before: MemberState,
    isStalled: boolean,
  ): ParsedResponse {
    const response = parseMemberResponse(line, command);
    const { panic, triggered, errors } = response;

    // A known bug may trigger in the very command in which it panics.
    if (triggered) for (const tag of triggered) this.triggered.add(tag);
    if (panic) throw describePanic(labelMember(command.member), panic, this.hideArguments(panic));

    const problem = findResponseError(response, this.hello, isStalled);
    if (problem !== null) throw createResponseError(command, problem);

    if (errors?.length) this.loggedErrors.first ??= readPanic(this.hideArguments(errors[0]!)).lines;
    for (const name in response) if (!protocolFields.has(name)) this.unknownFields.add(name);

    return {
      line,
      sent: response.sent ?? [],
      state: readMemberState(response, before, command.step?.id ?? 0),
      clientEvents: selectClientEvents(response),
      errorCount: errors?.length ?? 0,
    };
  }
}

/**
 * A run keeps the client events of every command. If that kept every parsed response alive, garbage
 * collection would cost more than the rest of the run, so responses without events share one empty object.
 */
function selectClientEvents(report: MemberReport): ClientEvents {
  const { acked, refused, unknown, reads } = report;
  const hasEvents = acked?.length || refused?.length || unknown?.length || reads?.length;
  return hasEvents ? report : noClientEvents;
}
