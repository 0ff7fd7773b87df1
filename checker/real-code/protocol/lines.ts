/**
 * Formats commands and parses responses, one line each.
 *
 * An invalid response is a mistake in the adapter, so its error must say where to look. For example:
 *
 *     the adapter's response to "tick" on n2: term: expected an integer of less than 2^53, got "3".
 */

import { attempt } from "es-toolkit";

import { findSchemaError } from "#traces/format/schema-errors.ts";
import { truncate } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { extractBodies } from "./bodies.ts";
import { readPanic } from "./error-output.ts";
import {
  responseSchema,
  helloSchema,
  protocolVersion,
  resetResponseSchema,
  type AdapterResponse,
  type Command,
} from "./schema.ts";

export const helloCommand: Command = { op: "hello", member: 0, seed: 0, arg: protocolVersion };

const maxEscapeLines = 60;

/** The fields always have this order, so that an adapter in C can read them with `sscanf`. */
export function formatCommand(
  { op, member, seed, arg, message }: Command,
  cluster: number,
): string {
  const fields = `{"op":"${op}","cluster":${cluster},"member":${member},"seed":${seed},"arg":${arg}`;
  if (message === undefined) return `${fields}}\n`;
  const { from, body } = message;
  return `${fields},"from":${from},"body":${body as string}}\n`;
}

/**
 * Parses the response to a command. The result matches that command's schema, unless it has a `panic`.
 *
 * @throws UsageError if the line is not a valid response, or if the adapter has lost control of the library.
 */
export function parseResponse(line: string, command: Command): object {
  let response: unknown;
  try {
    response = JSON.parse(line);
  } catch {
    throw createResponseError(
      command,
      `expected one line of JSON, got ${quoteLine(line)}. Write all other output to standard error.`,
    );
  }

  const { escaped, panic, triggered } = readAbortFields(response);
  if (isFilled(escaped)) throw createEscapeError(escaped, command);
  if (isFilled(panic) && command.op !== "hello")
    return { panic, triggered: Array.isArray(triggered) ? triggered.filter(isFilled) : null };

  const problem = findSchemaError(selectSchema(command), response);
  if (problem !== null) throw createResponseError(command, `${problem} ${advise(command, line)}`);
  return response as object;
}

/** Like `parseResponse`, for a command to a member. Each `body` stays the exact text that the adapter wrote. */
export function parseMemberResponse(line: string, command: Command): AdapterResponse {
  const response = parseResponse(line, command) as AdapterResponse;
  const { sent } = response;
  if (sent?.length)
    extractBodies(line, sent).forEach((body, i) => ((sent[i] as { body: unknown }).body = body));
  return response;
}

export const isPanicLine = (line: string): boolean => isFilled(peekAbortFields(line).panic);

/** @throws UsageError if the line reports that the adapter has lost control of the library. */
export function rejectEscape(line: string, command: Command): void {
  const { escaped } = peekAbortFields(line);
  if (isFilled(escaped)) throw createEscapeError(escaped, command);
}

/** The fields of a response that ends a run. We read them without the schema, since all others may be missing. */
type AbortFields = Partial<Record<"escaped" | "panic" | "triggered", unknown>>;

const readAbortFields = (response: unknown): AbortFields => response ?? {};

const peekAbortFields = (line: string): AbortFields =>
  readAbortFields(attempt(() => JSON.parse(line) as unknown)[1]);

const isFilled = (value: unknown): value is string => typeof value === "string" && value !== "";

/** No verdict can be trusted once something runs outside the simulation, so this ends the whole command. */
export function createEscapeError(text: string, command?: Command): UsageError {
  const when = command === undefined ? "" : ` during ${describeCommand(command)}`;
  return new UsageError(
    `the adapter lost control of the library${when}, so there is no verdict. This is not a bug in the library. The adapter must run every thread and timer, and no member may block on a lock. It reported:`,
    ...readPanic(text)
      .lines.slice(0, maxEscapeLines)
      .map((line) => `  ${line}`),
  );
}

/** Quotes the line, because it may be a JSON log line of the library that we mistook for the response. */
function advise({ op }: Command, line: string): string {
  const quote = `It wrote ${quoteLine(line)}.`;
  if (op !== "hello" || line.includes('"network"')) return quote;
  return `${quote} Its "network" must be "any" if your transport can duplicate a message, "once" if it can only lose and reorder them, or "stream" if it is like TCP.`;
}

function selectSchema({ op }: Command): object {
  if (op === "hello") return helloSchema;
  return op === "reset" ? resetResponseSchema : responseSchema;
}

export const createResponseError = (command: Command, problem: string): UsageError =>
  new UsageError(`the adapter's response to ${describeCommand(command)}: ${problem}`);

const describeCommand = ({ op, member }: Command): string =>
  op === "hello" || op === "reset" ? `"${op}"` : `"${op}" on n${member}`;

export const quoteLine = (line: string): string => JSON.stringify(truncate(line.trimEnd(), 120));
