/** Tests the small formatters of the command line. */

import { expect, test } from "vitest";

import { toSentence } from "#checker/cli/output/layout.ts";
import { escapeControlCharacters } from "#checker/cli/output/terminal.ts";

test.for([
  ["it ends", "It ends."],
  ["etcd panics", "etcd panics."],
  ["mn-1 panics", "mn-1 panics."],
  ["--quick omits it", "--quick omits it."],
] as const)("the clause %j becomes %j", ([clause, sentence]) => {
  expect(toSentence(clause)).toBe(sentence);
});

test.for([
  ["keeps tabs and newlines", "\t\n", "\t\n"],
  ["keeps colors", "\u001b[1;31m", "\u001b[1;31m"],
  ["escapes other sequences", "\u001b[2J\u009b", "\\u001b[2J\\u009b"],
  ["escapes carriage returns", "\r", "\\u000d"],
  ["escapes changes of direction", "\u202e\u2066", "\\u202e\\u2066"],
] as const)("the output %s", ([, text, escaped]) => {
  expect(escapeControlCharacters(text)).toBe(escaped);
});
