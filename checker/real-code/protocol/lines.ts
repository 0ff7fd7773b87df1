/** Writes the lines of commands, and reads those of answers. */

import { attempt } from "es-toolkit";

import { findSchemaError } from "#traces/format/schema-errors.ts";
import { truncate } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { cutBodies } from "./bodies.ts";
import {
  responseSchema,
  helloSchema,
  protocolVersion,
  resetResponseSchema,
  type AdapterResponse,
  type Command,
} from "./schema.ts";

export const helloCommand: Command = { op: "hello", member: 0, seed: 0, arg: protocolVersion };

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
 * Parses the answer to a command. The result matches that command's schema, unless it has a `panic`.
 *
 * @throws UsageError if the line is no such answer.
 */
export function parseResponse(line: string, command: Command): object {
  let answer: unknown;
  try {
    answer = JSON.parse(line);
  } catch {
    throw createResponseError(
      command,
      `expected one line of JSON, got ${quoteLine(line)}. Write all other output to standard error.`,
    );
  }

  if (hasPanic(answer) && command.op !== "hello") return { panic: answer.panic };

  const problem = findSchemaError(selectSchema(command), answer);
  if (problem !== null) throw createResponseError(command, `${problem} ${advise(command, line)}`);
  return answer as object;
}

/** Like `parseAnswer`, for a command to a member. Each `body` is left as the text that the adapter wrote. */
export function parseMemberResponse(line: string, command: Command): AdapterResponse {
  const answer = parseResponse(line, command) as AdapterResponse;
  const { sent } = answer;
  if (sent?.length)
    cutBodies(line, sent).forEach((body, i) => ((sent[i] as { body: unknown }).body = body));
  return answer;
}

function hasPanic(answer: unknown): answer is { panic: string } {
  const panic = (answer as { panic?: unknown } | null)?.panic;
  return typeof panic === "string" && panic !== "";
}

export const isPanicLine = (line: string): boolean =>
  hasPanic(attempt(() => JSON.parse(line) as unknown)[1]);

/** A line of a library's log may be JSON too, so the user must see which line was taken for the answer. */
function advise({ op }: Command, line: string): string {
  const quote = `It wrote ${quoteLine(line)}.`;
  if (op !== "hello" || line.includes('"network"')) return quote;
  return `${quote} Its "network" must be "any" if your transport can duplicate a message, "once" if it can only lose and reorder them, or "stream" if it is like TCP.`;
}

function selectSchema({ op }: Command): object {
  if (op === "hello") return helloSchema;
  return op === "reset" ? resetResponseSchema : responseSchema;
}

/** Words a fault of the adapter, as in: the adapter's answer to "tick" at member 2: term: expected … */
export function createResponseError({ op, member }: Command, problem: string): UsageError {
  const place = op === "hello" || op === "reset" ? "" : ` at member ${member}`;
  return new UsageError(`the adapter's answer to "${op}"${place}: ${problem}`);
}

export const quoteLine = (line: string): string => JSON.stringify(truncate(line.trimEnd(), 120));
