/** Tests the kit for C and C++, and the small Raft that comes with it. */

import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";

import { expect, test, vi } from "vitest";

import { parseErrorOutput } from "#checker/real-code/protocol/error-output.ts";
import { testConformance } from "./conformance.ts";
import { copyExample, probesFolder } from "./copy.ts";
import { testExample } from "./example.ts";
import { ProbeProcess } from "./probe-process.ts";

const actions = { failAssertion: 9, readNullPointer: 10, holdMemory: 11 };

const shared = testConformance({
  buildProbe(directory) {
    copyExample("cpp", directory);
    cpSync(join(probesFolder, "probe.cpp"), join(directory, "probe.cpp"));
    const flags = ["-std=c++23", "-g", "-Wall", "-Wextra", "-Werror"];
    execFileSync("g++", [...flags, "probe.cpp", "-lstdc++exp", "-o", "probe"], { cwd: directory });
    return [join(directory, "probe")];
  },
});

test("a failed assertion is a panic", async () => {
  const { panic } = await shared.probe.send("transfer", 1, actions.failAssertion);
  expect(panic).toMatch(/^assertion failed: result_ == 42\n +at Probe::act \(probe\.cpp:\d+\)/);
});

test("a crash prints its stack, from which quorate reads the function", async () => {
  using probe = new ProbeProcess(shared.command);
  await probe.startCluster(1);
  await expect(probe.send("transfer", 1, actions.readNullPointer)).rejects.toThrow("exited");
  await vi.waitUntil(() => probe.errorOutput.includes("at main"), { timeout: 60_000 });
  expect(parseErrorOutput(probe.errorOutput)).toMatchObject({
    cause: "panic: Segmentation fault",
    place: "Probe::act (probe.cpp)",
  });
});

test("a restart frees the member's memory, but not what its storage or a global still uses", async () => {
  using probe = new ProbeProcess(shared.command);
  const holdOneMb = async () => (await probe.send("transfer", 1, actions.holdMemory)).vote!;
  await probe.startCluster(1);
  const startMb = await holdOneMb();

  const writes = Array.from({ length: 200 }, (_, i) => 100 + i);
  for (const write of writes) {
    await probe.send("propose", 1, write);
    await probe.send("restart", 1);
    expect(await holdOneMb()).toBeLessThan(startMb + 40);
  }
  expect((await probe.send("restart", 1)).applied).toStrictEqual(writes);
});

testExample({
  name: "cpp",
  build(directory) {
    execFileSync("cmake", ["-B", "build"], { cwd: directory });
    execFileSync("cmake", ["--build", "build"], { cwd: directory });
    return [join(directory, "build/adapter")];
  },
  votesTwice: ["raft.c", "state->voted_for == 0 || state->voted_for == request->from", "true"],
  skipsRecoverySync: [
    "raft.c",
    "node->has_unsaved_change = true;\n  flush",
    "node->has_unsaved_change = false;\n  flush",
  ],
});
