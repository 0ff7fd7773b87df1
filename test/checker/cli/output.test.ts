/** Tests the small formatters of the command line. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { range } from "es-toolkit";
import { expect, test, vi } from "vitest";

import {
  formatPath,
  formatSections,
  formatVerdict,
  toSentence,
} from "#checker/cli/output/layout.ts";
import { minimalFiles } from "#checker/cli/output/minimal-files.ts";
import { formatSplitTable, formatTerminalTable } from "#checker/cli/output/table.ts";
import { highlightVerdict, terminalColors } from "#checker/cli/output/terminal.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { escapeControlCharacters } from "#traces/util/escape.ts";

test.for([
  ["it ends", "It ends."],
  ["a member ends.", "A member ends."],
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
  ["escapes a command to a CI runner", "a ##[error]b", "a \\u0023#[error]b"],
  ["escapes a command that begins a line", "a\n ::error::b", "a\n \\u003a:error::b"],
  ["keeps an IPv6 address", "::1 and [::1]:2380", "::1 and [::1]:2380"],
] as const)("the output %s", ([, text, escaped]) => {
  expect(escapeControlCharacters(text)).toBe(escaped);
});

test.for([
  [0x00, 0x08],
  [0x0b, 0x1f],
  [0x7f, 0x9f],
  [0x200b, 0x200f],
  [0x2028, 0x202e],
  [0x2066, 0x206f],
] as const)("the characters %i to %i are escaped, and their neighbors are not", ([first, last]) => {
  const isEscaped = (code: number) => escapeControlCharacters(String.fromCharCode(code)).length > 1;
  expect(range(first - 1, last + 2).filter(isEscaped)).toEqual(range(first, last + 1));
});

test("each line of an answer is indented by its margin and its word, without the colors", () => {
  vi.spyOn(highlightVerdict, "fail").mockImplementation((word) => `<${word}>`);
  expect(formatVerdict("fail", "one\ntwo", "  ")).toEqual(["  <FAIL>  one", "        two"]);
});

function showColors(): void {
  for (const color of ["red", "green", "yellow", "bold"] as const)
    vi.spyOn(terminalColors, color).mockImplementation((text) => `${color}(${text})`);
}

test("a section is wrapped, and a path is not", () => {
  showColors();
  const wide = "x".repeat(70);
  expect(formatSections({ Next: [`a ${wide}`] })).toEqual(["bold(Next)     a", `         ${wide}`]);
  expect(formatPath("Trace", `a ${wide}`)).toBe(`bold(Trace)    a ${wide}`);
});

test.for([
  ["violated", "red(a)"],
  ["holds", "green(a)"],
  ["unknown", "yellow(a)"],
  ["vacuous", "yellow(a)"],
  ["none found", "a"],
] as const)("a cell with the verdict %s is %s, and as wide as its text", ([verdict, colored]) => {
  showColors();
  const lines = formatTerminalTable({
    head: ["one", "two"],
    rows: [[{ text: "a", verdict }, "b"]],
  });
  expect(lines).toEqual(["bold(one)  bold(two)", `${colored}    b`]);
});

test("a short row widens its columns", () => {
  const lines = formatTerminalTable({
    head: ["a", "b", "c"],
    rows: [["one", "two"]],
  });
  expect(lines).toEqual(["a    b    c", "one  two"]);
});

test.for<[number[], number, number[]]>([
  [[6, 30, 40], 1, [80]],
  [[6, 30, 41], 1, [38, 0, 49]],
  [[6, 90], 1, [98]],
  [[2, 2, 40, 50, 60], 2, [48, 0, 58, 0, 68]],
])("columns of %j characters with %i keys make lines of %j", ([widths, keyCount, lengths]) => {
  const head = widths.map((width) => "x".repeat(width));
  expect(formatSplitTable({ head, rows: [] }, keyCount).map(({ length }) => length)).toEqual(
    lengths,
  );
});

test("the minimal JSON variant and scenario are valid", (context) => {
  const directory = createTempDirectory(context);
  const [variant, scenario] = [join(directory, "variant.json"), join(directory, "scenario.json")];
  writeFileSync(variant, minimalFiles["JSON variant"]);
  writeFileSync(scenario, minimalFiles.scenario);
  expect(buildModel(variant, { scenario }).variant.rules.preVote).toBe(true);
});
