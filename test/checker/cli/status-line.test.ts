/** Tests the progress of a command, in a pipe and on a terminal. */

import { expect, test, vi } from "vitest";

import {
  createProgressReporter,
  createStatusLine,
  statusLine,
} from "#checker/cli/output/status-line.ts";

test("in a pipe, progress appears only after half a minute without output", () => {
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  const write = vi.fn<(text: string) => void>();
  const line = createStatusLine(write, {});
  for (const seconds of [10, 20, 40, 50, 60]) {
    clock.mockReturnValue(1000 * seconds);
    if (seconds === 20) line.makeRoom();
    line.note(`${seconds} s`);
  }
  const written = write.mock.calls.flat();
  vi.restoreAllMocks();
  expect(written).toEqual(["50 s\n"]);
});

test("a terminal gets only what fits, and all of it is erased", () => {
  const written: string[] = [];
  const line = createStatusLine((text) => written.push(text), { isTTY: true, rows: 2, columns: 4 });
  line.note("first\nsecond\nthird");
  line.done();
  expect(written).toEqual(["\r\u001b[Jseco\nthir", "\r\u001b[A\u001b[J"]);
});

test("a pipe gets the last line of progress, and a printed line counts as output", () => {
  const clock = vi.spyOn(performance, "now").mockReturnValue(50_000);
  const written: string[] = [];
  const line = createStatusLine((text) => written.push(text), {});
  for (const ms of [79_999, 80_000, 100_000, 129_999]) {
    clock.mockReturnValue(ms);
    if (ms === 100_000) line.print("printed");
    line.note(`table\n${ms}`);
  }
  clock.mockRestore();
  expect(written).toEqual(["80000\n", "printed\n"]);
});

test("progress is erased once, before other output", () => {
  const written: string[] = [];
  const line = createStatusLine((text) => written.push(text), { isTTY: true });
  line.note("a\nb");
  line.note("c");
  line.print("printed");
  line.done();
  expect(written.slice(1)).toEqual(["\r\u001b[A\u001b[Jc", "\r\u001b[J", "printed\n"]);
});

test("a terminal that reports no size is taken to have 24 rows of 100 columns", () => {
  const fill = (rows: number, columns: number) => `${"x".repeat(columns)}\n`.repeat(rows).trim();
  const write = vi.fn();
  createStatusLine(write, { isTTY: true, rows: 0, columns: 0 }).note(fill(30, 120));
  expect(write).toHaveBeenCalledWith(`\r\u001b[J${fill(24, 100)}`);
});

test("printing does not call the clock that a running module sees", () => {
  const line = createStatusLine(vi.fn(), {});
  const clock = vi.spyOn(performance, "now");
  line.print("printed");
  expect(clock).not.toHaveBeenCalled();
});

test("only --quiet hides the progress", () => {
  expect(createProgressReporter()).toBe(statusLine);
  expect(createProgressReporter(true)).not.toBe(statusLine);
});
