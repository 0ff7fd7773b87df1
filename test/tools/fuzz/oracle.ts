/** Checks the conditions that a command's output must satisfy for any input. */

import { escapeControlCharacters } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { htmlInjectionPayload } from "./mutate.ts";

/** The outcome of a command that ran in this process. */
interface CommandOutcome {
  /** The exit code, which is 2 for a `UsageError`. */
  readonly exit: number;
  readonly out: string;
  readonly error: string;
}

type OutputFormat = "terminal" | "json" | "html" | "file" | "xml";

/** Runs a command and captures its output. Errors other than `UsageError` propagate. */
export async function captureCommandOutcome(
  run: (out: (text: string) => void) => number | void | Promise<number | void>,
): Promise<CommandOutcome> {
  const lines: string[] = [];
  const out = (text: string): void => {
    lines.push(escapeControlCharacters(text));
  };
  try {
    const exit = await run(out);
    return { exit: exit ?? 0, out: lines.join("\n"), error: "" };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return { exit: 2, out: lines.join("\n"), error: escapeControlCharacters(error.message) };
  }
}

const types = [Object, Array, Function, String, Number, Map, Promise];
const prototypes = types.map((type) => type.prototype as object);
const prototypeKeyCounts = prototypes.map((prototype) => Reflect.ownKeys(prototype).length);

/**
 * Returns a description of the first problem with a command's outcome, or null if there is none.
 * `exits` lists the allowed exit codes besides 2, which is always allowed.
 */
export function findCliOutcomeProblem(
  { exit, out, error }: CommandOutcome,
  exits: readonly number[],
  format: OutputFormat,
): string | null {
  if (
    prototypes.some((prototype, i) => Reflect.ownKeys(prototype).length !== prototypeKeyCounts[i])
  )
    return "a built-in prototype was modified";
  if (![...exits, 2].includes(exit)) return `unexpected exit code ${exit}`;
  if (exit === 2) return checkError(error);
  if (out.trim() === "") return "the command succeeded without output";
  return checkText(out, format);
}

function checkError(error: string): string | null {
  if (!/^\S[^\n]+$/.test(error)) return `the error is not a single line: ${excerpt(error)}`;
  return error.length > 3000 ? `the error has ${error.length} characters` : null;
}

// eslint-disable-next-line no-control-regex -- the pattern detects control characters
const controlCharacter = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/;
/** Matches any character that the `Char` production of XML 1.0 forbids. */
const invalidXmlCharacter = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/u;

const excerpt = (text: string): string => JSON.stringify(text.slice(0, 400));

/**
 * Describes a control character or injected markup in `text`, or returns null if there is neither.
 * Throws if the format is "json" and `text` is not valid JSON.
 */
function checkText(text: string, format: OutputFormat): string | null {
  const control = (format === "xml" ? invalidXmlCharacter : controlCharacter).exec(text);
  if (control !== null) {
    return `the output contains a control character: ${excerpt(text.slice(Math.max(0, control.index - 60)))}`;
  }
  switch (format) {
    case "json":
      JSON.parse(text);
      return null;
    case "html":
    case "xml": {
      const offset = text.indexOf(htmlInjectionPayload.slice(9));
      return offset === -1
        ? null
        : `the output contains injected markup: ${excerpt(text.slice(Math.max(0, offset - 60)))}`;
    }
    default:
      return null;
  }
}
