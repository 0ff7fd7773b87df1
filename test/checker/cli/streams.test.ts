/** Tests the writes to the standard streams, which are replaced by stand-ins. */

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { PassThrough } from "node:stream";

import { afterEach, expect, test, vi } from "vitest";

import { divertOtherOutput, writeToStdout } from "#checker/cli/output/streams.ts";

function replaceStreams() {
  const streams = { stdout: new PassThrough(), stderr: new PassThrough() };
  for (const name of ["stdout", "stderr"] as const)
    vi.spyOn(process, name, "get").mockReturnValue(streams[name] as never);
  return streams;
}

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

test.for(["stdout", "stderr"] as const)(
  "what a module writes to %s is diverted and escaped",
  (name) => {
    const stream = replaceStreams()[name];
    const [print, done] = [vi.fn(), vi.fn()];
    divertOtherOutput(print);

    expect(stream.write(" a\tb\tc\n\u001b[8m\n")).toBe(true);
    stream.write(new TextEncoder().encode("bytes"), done);
    stream.write("text", "utf8", done);
    expect(print.mock.calls).toEqual([[" a  b  c\n\\u001b[8m"], ["bytes"], ["text"]]);
    expect(done).toHaveBeenCalledTimes(2);
  },
);

test("a partial write to a file is continued, so that a full disk is reported", () => {
  const onError = vi.fn();
  replaceStreams().stdout.on("error", onError);
  const full = new Error("ENOSPC");
  const write = vi
    .spyOn(fs, "writeSync")
    .mockReturnValueOnce(2)
    .mockImplementation(() => {
      throw full;
    });
  syncBuiltinESMExports();

  writeToStdout("abc");
  expect(write.mock.calls).toEqual([
    [1, Buffer.from("abc")],
    [1, Buffer.from("c")],
  ]);
  expect(onError.mock.calls).toEqual([[full]]);
});
