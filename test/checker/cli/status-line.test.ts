/** Tests the progress of a command whose standard error is a pipe. */

import { expect, test, vi } from "vitest";

import { createStatusLine } from "#checker/cli/output/status-line.ts";

test("in a pipe, progress appears only after half a minute without output", () => {
  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const line = createStatusLine();
  for (const seconds of [10, 20, 40, 50, 60]) {
    clock.mockReturnValue(1000 * seconds);
    if (seconds === 20) line.makeRoom();
    line.note(`${seconds} s`);
  }
  const written = write.mock.calls.flat();
  vi.restoreAllMocks();
  expect(written).toEqual(["50 s\n"]);
});
