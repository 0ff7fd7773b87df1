/** Writes a command's output, and keeps it apart from whatever a user's code prints. */

import { writeSync } from "node:fs";
import { Socket } from "node:net";
import type { Writable } from "node:stream";

import { isFunction } from "es-toolkit";

import { escapeUntrustedText } from "#traces/util/escape.ts";

// These are taken before `divertOtherOutput` replaces them.
const writeToStdoutStream = process.stdout.write.bind(process.stdout);
export const writeToStderr = process.stderr.write.bind(process.stderr);

/** A failure is emitted as an "error" of `process.stdout`. */
export function writeToStdout(text: string): void {
  const stdout: Writable = process.stdout;
  if (stdout instanceof Socket) {
    writeToStdoutStream(text);
    return;
  }

  // For a file, Node's stream would ignore the partial write that occurs when the disk fills up.
  try {
    for (let rest = Buffer.from(text); rest.length > 0;) rest = rest.subarray(writeSync(1, rest));
  } catch (error) {
    stdout.emit("error", error);
  }
}

/** Waits until a pipe has taken all output, which `process.exit` would discard. */
export async function flushOutput(): Promise<void> {
  if (process.stdout.writableLength > 0) await new Promise((done) => writeToStdoutStream("", done));
  await new Promise((done) => writeToStderr("", done));
}

/**
 * Escapes all other writes to the standard streams, and hands them to `print`. A module's `console.log`
 * could otherwise corrupt a JSON report, or control the terminal. Worker threads write to these streams too.
 */
export function divertOtherOutput(print: (text: string) => void): void {
  function divert(chunk: string | Uint8Array, ...encodingAndCallback: unknown[]): boolean {
    const lines = Buffer.from(chunk).toString().trimEnd().replaceAll("\t", "  ").split("\n");
    print(lines.map(escapeUntrustedText).join("\n"));
    encodingAndCallback.find(isFunction)?.();
    return true;
  }
  process.stdout.write = divert;
  process.stderr.write = divert;
}
