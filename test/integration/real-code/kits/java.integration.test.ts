/** Tests the kit for Java, its agent, and the small Raft that comes with it. */

import { execFileSync, spawnSync } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { testConformance } from "./conformance.ts";
import { copyExample, editFile, probesFolder } from "./copy.ts";
import { testExample } from "./example.ts";
import { ProbeProcess } from "./probe-process.ts";

const slf4j = `<dependency>
  <groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version>
</dependency>`;

/** The probe's actions from 100 on, in order. Each takes 120 ms. */
const waysToWait = [
  "a timed poll of a queue",
  "a timed wait for a latch",
  "Object.wait",
  "a scheduled pool",
  "a periodic task in a static pool",
  "java.util.Timer",
  "the common pool",
  "the timeout of a CompletableFuture",
  "a parallel stream",
  "a subclass of Thread",
  "a loop that polls System::nanoTime",
  "Instant.now",
];

/** The probe's actions from 9 on, in order. */
const waysToLog = ["printStackTrace", "SLF4J", "System.Logger", "a failed timer"];
const actions = { exit: 13, holdMemory: 14 };

function build(directory: string, mainClass: string): string[] {
  // Maven runs too briefly to gain from the optimizing compiler.
  const env = { ...process.env, MAVEN_OPTS: "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" };
  execFileSync("mvn", ["--quiet", "--batch-mode", "package"], { cwd: directory, env });
  return ["java", `-javaagent:${join(directory, "target/adapter.jar")}`, mainClass];
}

const shared = testConformance({
  buildProbe(directory) {
    copyExample("java", directory);
    cpSync(join(probesFolder, "Probe.java"), join(directory, "src/main/java/Probe.java"));
    editFile(join(directory, "pom.xml"), "<dependencies>", `<dependencies>${slf4j}`);
    return build(directory, "Probe");
  },
});

test.for(waysToWait)("%s runs on the member's clock", async (way) => {
  const { probe } = shared;
  // The second member shows that nothing of the first one is left in a static pool.
  for (const member of [1, 2]) {
    await probe.send("transfer", member, 100 + waysToWait.indexOf(way));
    expect(await probe.tick(member, 2)).toMatchObject({ vote: 0 });
    expect(await probe.tick(member, 1)).toMatchObject({ vote: 120 });
  }
});

test.for(waysToLog)("%s counts as a logged error", async (way) => {
  const { errors } = await shared.probe.send("transfer", 1, 9 + waysToLog.indexOf(way));
  expect(errors).toStrictEqual([expect.stringMatching(/is slow\n[^]*Probe\.java:\d+/)]);
});

test("System.exit is a panic", async () => {
  const { panic } = await shared.probe.send("transfer", 1, actions.exit);
  expect(panic).toContain("ended the process with status 3");
});

test("a run frees its members, even if their threads wait for monitors", async () => {
  using probe = new ProbeProcess(shared.command.toSpliced(1, 0, "-Xmx64m"));
  // Each member holds 4 MB.
  for (let run = 0; run < 40; run++) {
    await probe.startCluster(1);
    expect(await probe.send("transfer", 1, actions.holdMemory)).toMatchObject({ errors: [] });
    await probe.send("restart", 1);
  }
});

test("the kit names the flag that it lacks", () => {
  const jar = shared.command[1]!.replace("-javaagent:", "");
  const { status, stderr } = spawnSync("java", ["-cp", jar, "example.Adapter"]);
  expect([status, String(stderr)]).toStrictEqual([2, expect.stringContaining("-javaagent:")]);
});

const sources = "src/main/java/example";

testExample({
  name: "java",
  build: (directory) => build(directory, "example.Adapter"),
  votesTwice: [`${sources}/Raft.java`, "saved.vote != 0 && saved.vote != candidate", "false"],
  skipsRecoverySync: [`${sources}/Adapter.java`, 'file.sync("recovery").join();', ""],
});
