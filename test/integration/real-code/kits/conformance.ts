/**
 * Defines the tests that every kit must pass.
 *
 * A kit that departs from the contract gives wrong verdicts. For example, if a destructor can flush a
 * buffer at a restart, a library that forgets to sync passes. README.md describes the probe adapter that
 * these tests drive.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";

import { ProbeProcess } from "./probe-process.ts";

/** The probe performs an action when it gets the command `transfer` with its number. */
const actions = { print: 1, panic: 2, log: 3, escape: 4, block: 5, tag: 6, call: 7, random: 8 };
const callResults = { pending: 0, reply: 1, timeout: 2 };

/** Matches a stack frame in the probe's source file. */
const probeFrame = /\n[^]*(probe|main)\.\w+:\d+/i;

interface Kit {
  /** Builds the probe in an empty directory, and returns its command. */
  readonly buildProbe: (directory: string) => string[];
  /** The flag that turns the option `tiny` off, if it is not `--no-tiny`. */
  readonly flagAgainstOption?: string;
}

/** Returns the probe, for further tests of the same kit. Each test finds it with a new cluster. */
export function testConformance({ buildProbe, flagAgainstOption = "--no-tiny" }: Kit) {
  let directory: string;
  let command: string[];
  let probe: ProbeProcess;

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "quorate-"));
    command = buildProbe(directory);
    probe = new ProbeProcess(command);
  });
  afterAll(() => {
    probe?.[Symbol.dispose]();
    rmSync(directory, { recursive: true });
  });
  // Members 1 and 2 are voters. Member 3 is a standby member.
  beforeEach(async () => void (await probe.startCluster(3, 2)));

  const act = (action: keyof typeof actions, fields = {}) =>
    probe.send("transfer", 1, actions[action], fields);

  async function proposeWhileStalled(...writes: number[]): Promise<void> {
    await probe.send("stall", 1);
    for (const write of writes) await probe.send("propose", 1, write);
  }

  test("ignores fields that a later release may add to a command", async () => {
    const later = { later: 1, nested: { op: "tick", list: ['"}', null, -1.5e3] } };
    const hello = await probe.send("hello", 0, 1, later);
    expect(hello).toMatchObject({ electionTicks: 8, network: "once", clusters: true, version: 1 });
    expect(await probe.send("propose", 1, 5, later)).toMatchObject({ acked: [5] });
  });

  test("moves what the library prints to standard error", async () => {
    const before = probe.errorOutput;
    expect(await act("print")).toMatchObject({ leader: false });
    await vi.waitUntil(() => probe.errorOutput !== before, { timeout: 60_000 });
  });

  test.for([50, 10, 1])("moves a clock by exactly %i ms per tick", async (tickMs) => {
    using timed = new ProbeProcess(command, tickMs);
    await timed.startCluster(2);
    await timed.tick(1, 99);
    await timed.send("propose", 1, 1);
    expect(await timed.tick(1, 1)).toMatchObject({ term: 100 * tickMs * 1000, commit: 100 });
    expect(await timed.send("sync", 2)).toMatchObject({ term: 0, commit: 0 });
  });

  test("keeps the clusters of a process apart", async () => {
    await probe.startCluster(1, 1, { cluster: 7 });
    await probe.send("propose", 1, 5, { cluster: 7 });
    expect((await probe.send("propose", 1, 6)).applied).toStrictEqual([6]);
    expect((await probe.send("restart", 1, 0, { cluster: 7 })).applied).toStrictEqual([5]);
  });

  test("seeds random numbers from the command", async () => {
    const draw = async (seed: number) => (await act("random", { seed })).vote;
    const first = await draw(1);
    expect(await draw(2)).not.toBe(first);
    expect(await draw(1)).toBe(first);
  });

  test("chooses an option from the seed, unless a flag fixes it", async () => {
    async function listNotes(adapter: ProbeProcess): Promise<Set<string>> {
      const notes = new Set<string>();
      for (let seed = 0; seed < 30; seed++)
        notes.add((await adapter.send("reset", 1, 1, { seed })).note ?? "");
      return notes;
    }
    using fixed = new ProbeProcess([...command, flagAgainstOption]);
    expect(await listNotes(probe)).toStrictEqual(new Set(["", "tiny"]));
    expect(await listNotes(fixed)).toStrictEqual(new Set([""]));
  });

  test("gives up on a request after its timeout, and only once", async () => {
    await probe.send("read", 1, 4);
    await proposeWhileStalled(5);
    expect((await probe.tick(1, 2)).unknown ?? []).toStrictEqual([]);
    expect((await probe.tick(1, 1)).unknown).toStrictEqual([4, 5]);
    expect((await probe.send("sync", 1)).acked ?? []).toStrictEqual([]);
  });

  test("completes a call when its reply arrives", async () => {
    const reply = await probe.deliver(1, await act("call"));
    expect(await probe.deliver(2, reply)).toMatchObject({ vote: callResults.reply });
  });

  test("times a call out, and ignores its late reply", async () => {
    const reply = await probe.deliver(1, await act("call"));
    expect(await probe.tick(1, 1)).toMatchObject({ vote: callResults.pending });
    expect(await probe.tick(1, 1)).toMatchObject({ vote: callResults.timeout });
    expect(await probe.deliver(2, reply)).toMatchObject({ vote: callResults.timeout });
  });

  test("lists the oldest job of each queue, which can finish or fail", async () => {
    await proposeWhileStalled(1, 2);
    const { jobs } = await probe.send("propose", 1, 101);
    const job = { kind: "write", canFail: true };
    expect(jobs).toMatchObject([job, job]);

    expect(await probe.send("fail", 1, jobs![1]!.id)).toMatchObject({ unknown: [101] });
    expect(await probe.send("finish", 1, jobs![0]!.id)).toMatchObject({ acked: [1], jobs: [job] });
    expect(await probe.send("sync", 1)).toMatchObject({ acked: [2] });
  });

  test("drops unsynced writes at a restart, and lets no cleanup code write", async () => {
    await probe.send("propose", 1, 1);
    await proposeWhileStalled(2);
    expect((await probe.send("restart", 1)).applied).toStrictEqual([1]);
    expect((await probe.send("propose", 1, 3)).acked).toStrictEqual([3]);
    expect((await probe.send("crash", 1)).applied).toStrictEqual([1, 3]);
    expect((await probe.send("restart", 1)).applied).toStrictEqual([1, 3]);
  });

  test("keeps unsynced writes in a process crash, until the power fails", async () => {
    await proposeWhileStalled(1, 101);
    expect((await probe.send("crash", 1)).applied).toStrictEqual([1, 101]);
    expect((await probe.send("crash", 1)).applied).toStrictEqual([1, 101]);

    // This syncs the first file, including what the previous process wrote to it.
    await probe.send("propose", 1, 2);
    expect((await probe.send("restart", 1)).applied).toStrictEqual([1, 2]);
  });

  test.for([
    [0b1111, [1, 2, 101, 102]],
    [0b0010, [101]],
    [0b0101, [1, 2]],
    [0b1110, [101, 102]],
  ] as const)("keeps the writes that mask %i of a torn restart selects", async ([mask, kept]) => {
    await proposeWhileStalled(1, 101, 2, 102);
    expect((await probe.send("tornRestart", 1, mask)).applied).toStrictEqual(kept);
    expect((await probe.send("restart", 1)).applied).toStrictEqual(kept);
  });

  test.for([
    [0, "voter"],
    [1, "learner"],
  ] as const)("starts a standby member at `join` %i as a %s", async ([arg, role]) => {
    const stopped = await probe.tick(3, 1);
    expect([stopped.term ?? 0, stopped.leader]).toStrictEqual([0, false]);
    expect(await probe.send("propose", 3, 5)).toMatchObject({ refused: [5] });

    expect(await probe.send("join", 3, arg)).toMatchObject({ note: role });
    expect(await probe.send("restart", 3)).toMatchObject({ note: role });
  });

  test("reports a tag in its own step only", async () => {
    expect((await act("tag")).triggered).toStrictEqual(["bug-7"]);
    expect((await probe.tick(1, 1)).triggered ?? []).toStrictEqual([]);
  });

  test("reports a logged error with its stack, and no panic", async () => {
    const { errors, panic } = await act("log");
    expect(panic ?? null).toBeNull();
    expect(errors).toStrictEqual([expect.stringContaining("disk is slow")]);
    expect(errors![0]).toMatch(probeFrame);
    expect((await probe.tick(1, 1)).errors ?? []).toStrictEqual([]);
  });

  test("reports a panic with its stack, and goes on", async () => {
    const { panic } = await act("panic");
    expect(panic).toContain("one\ntwo");
    expect(panic).toMatch(probeFrame);
    expect(panic).not.toContain(directory);
    expect(await probe.send("restart", 1)).toMatchObject({ leader: false });
  });

  test.for(["escape", "block"] as const)("names the code that the action %s runs", async (name) => {
    using separate = new ProbeProcess(command);
    await separate.startCluster(1);
    const { escaped } = await separate.send("transfer", 1, actions[name]);
    expect(escaped).toMatch(probeFrame);
  });

  return {
    get command() {
      return command;
    },
    get probe() {
      return probe;
    },
  };
}
