/** Tests the progress of a command, in a pipe and on a terminal. */

import { expect, test, vi } from "vitest";

import { createStatusLine } from "#checker/cli/output/status-line.ts";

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
