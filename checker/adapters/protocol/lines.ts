/** Writes the lines of commands, and reads those of answers. */

import { findSchemaError } from "#traces/format/schema-errors.ts";
import { truncate } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import {
  answerSchema,
  helloSchema,
  protocolVersion,
  resetAnswerSchema,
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
  return `${fields},"from":${from},"body":${typeof body === "number" ? body : JSON.stringify(body)}}\n`;
}

/**
 * Parses the answer to a command. The result matches that command's schema, unless it has a `panic`.
 *
 * @throws UsageError if the line is no such answer.
 */
export function parseAnswer(line: string, command: Command): object {
  let answer: unknown;
  try {
    answer = JSON.parse(line);
  } catch {
    throw createAnswerError(
      command,
      `expected one line of JSON, got ${quoteLine(line)}. Write all other output to standard error.`,
    );
  }

  const panic = (answer as { panic?: unknown } | null)?.panic;
  if (typeof panic === "string" && panic !== "" && command.op !== "hello") return { panic };

  const problem = findSchemaError(selectSchema(command), answer);
  if (problem !== null) throw createAnswerError(command, problem);
  return answer as object;
}

function selectSchema({ op }: Command): object {
  if (op === "hello") return helloSchema;
  return op === "reset" ? resetAnswerSchema : answerSchema;
}

/** Words a fault of the adapter, as in: the adapter's answer to "tick" at member 2: term: expected … */
export function createAnswerError({ op, member }: Command, problem: string): UsageError {
  const place = op === "hello" || op === "reset" ? "" : ` at member ${member}`;
  return new UsageError(`the adapter's answer to "${op}"${place}: ${problem}`);
}

export const quoteLine = (line: string): string => JSON.stringify(truncate(line.trimEnd(), 120));
