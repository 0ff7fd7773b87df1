// An adapter whose cluster has one member, which leads from the start. It tests how quorate handles processes and
// panics. The first argument selects a behavior, and the rest are its parameters. For example,
// `node solo.mjs pauses 500` waits for 500 ms before each write.

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [behavior, ...args] = process.argv.slice(2);
const clusters = new Map();

/** Each of these receives the cluster when a client writes. If it returns a response, that replaces the normal one. */
const bugs = {
  "long-panic": () => ({
    panic: `at ${"/a/long/path".repeat(99)}.rs:96:\nTHE CAUSE\n\tat a frame`,
  }),
  "old-bug": ({ seed }) =>
    seed % 4 === 0 && {
      panic: `no entry ${seed.toString(16)} in [${seed % 8 ? "" : "1.5ms, 2s"}]`,
    },
  "both-bugs": (cluster) =>
    bugs["old-bug"](cluster) || (cluster.seed % 4 === 1 && { panic: "another flaw" }),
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
bugs.locks = bugs.pauses = bugs.logs = bugs["old-bug"];

function respond({ op, cluster: id, seed, arg }) {
  if (op === "hello") {
    const capabilities = { clusters: behavior !== "locks", deterministic: true };
    return {
      name: "solo",
      electionTicks: 8,
      network: "once",
      ops: [],
      sizes: [1],
      ...capabilities,
    };
  }
  if (op === "reset") {
    clusters.set(id, { seed, applied: [] });
    return behavior.startsWith("tells") ? { note: args.join(" ") } : {};
  }
  const cluster = clusters.get(id);
  const failure = op === "propose" && bugs[behavior]?.(cluster);
  if (failure) return failure;
  if (op === "propose") cluster.applied.push(arg);
  return { sent: [], applied: cluster.applied, leader: true };
}

if (behavior === "locks") {
  if (existsSync(args[0])) throw new Error("the data folder is locked");
  writeFileSync(args[0], "");
  process.on("exit", () => rmSync(args[0]));
}

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  if (behavior === "pauses" && command.op === "propose") await sleep(Number(args[0]));
  if (behavior === "logs") process.stderr.write(`handling ${command.op}\n`);
  if (behavior === "spins" && command.op === "propose") {
    writeFileSync(args[0], String(process.pid));
    for (;;);
  }
  const result = respond(command);
  process.stdout.write(`${JSON.stringify(result)}\n`);
  if (behavior === "exits-after-panic" && result.panic) process.exit(0);
}

if (behavior === "exits-slowly") {
  await sleep(800);
  writeFileSync(args[0], "");
}
