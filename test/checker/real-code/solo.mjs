// A cluster of one member, which leads from the start. The first argument names its oddity, and the rest belong to that.

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [oddity, ...args] = process.argv.slice(2);
const clusters = new Map();

/** What a write does in place of being applied. Each gets the cluster and the command. */
const flaws = {
  "long-panic": () => ({
    panic: `at ${"/a/long/path".repeat(99)}.rs:96:\nTHE CAUSE\n\tat a frame`,
  }),
  "old-bug": ({ seed }) =>
    seed % 4 === 0 && {
      panic: `no entry ${seed.toString(16)} in [${seed % 8 ? "" : "1.5ms, 2s"}]`,
    },
  "both-bugs": (cluster) =>
    flaws["old-bug"](cluster) || (cluster.seed % 4 === 1 && { panic: "another flaw" }),
  asserts: ({ seed }) => {
    const name = ["first", "second"][seed % 4];
    return args.includes(name) && { panic: `Error\n    at ${name} (solo.mjs:${args.length})` };
  },
  "exits-after-panic": ({ applied }) => applied.length === 1 && { panic: "boom" },
  "tells-in-panic": () => ({ panic: `cannot log in with ${JSON.stringify(args)}` }),
  "tells-in-death": function logIn() {
    throw new Error(`cannot log in with ${args.at(-1).split("=")[1]}`);
  },
};
flaws.locks = flaws.pauses = flaws.logs = flaws["old-bug"];

function answer({ op, cluster: id, seed, arg }) {
  if (op === "hello") {
    const habits = { clusters: oddity !== "locks", deterministic: true };
    return { name: "solo", electionTicks: 8, network: "once", ops: [], sizes: [1], ...habits };
  }
  if (op === "reset") {
    clusters.set(id, { seed, applied: [] });
    return oddity.startsWith("tells") ? { note: args.join(" ") } : {};
  }
  const cluster = clusters.get(id);
  const flawed = op === "propose" && flaws[oddity]?.(cluster);
  if (flawed) return flawed;
  if (op === "propose") cluster.applied.push(arg);
  return { sent: [], applied: cluster.applied, leader: true };
}

if (oddity === "locks") {
  if (existsSync(args[0])) throw new Error("the data folder is locked");
  writeFileSync(args[0], "");
  process.on("exit", () => rmSync(args[0]));
}

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  if (oddity === "pauses" && command.op === "propose") await sleep(Number(args[0]));
  if (oddity === "logs") process.stderr.write(`handling ${command.op}\n`);
  if (oddity === "spins" && command.op === "propose") {
    writeFileSync(args[0], String(process.pid));
    for (;;);
  }
  const result = answer(command);
  process.stdout.write(`${JSON.stringify(result)}\n`);
  if (oddity === "exits-after-panic" && result.panic) process.exit(0);
}

if (oddity === "exits-slowly") {
  await sleep(800);
  writeFileSync(args[0], "");
}
