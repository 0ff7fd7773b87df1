// A cluster of one member, with pairs of bugs that look alike. Each argument switches one thing on.
//
//   staleAfterRestart, staleAfterCompact   the next read misses all writes
//   tags, broadTags                        tag staleAfterRestart and panicsWhenEmpty where they act, or everywhere
//   killedInCompact, killedInRead          the process dies without any output, as in a segmentation fault
//   panicsWhenEmpty, panicsWhenLong        two assertions with the same message in one function
//   neverStarts                            every member panics when it starts
//   starts=FILE                            append a line to FILE whenever the process starts
//   waitsFor=FOLDER                        hold the first panic until two processes are that far

import { appendFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const switches = Object.fromEntries(
  process.argv.slice(2).map((arg) => [...arg.split(/=(.*)/), true]),
);
let applied, previousOp, triggered;

function compact() {
  if (switches.panicsWhenEmpty && applied.length === 0) {
    if (switches.tags) triggered.push("empty snapshot");
    throw new Error("assertion failed");
  }
  if (switches.panicsWhenLong && applied.length > 1) throw new Error("assertion failed");
  if (switches.killedInCompact) process.kill(process.pid, "SIGKILL");
}

/** Returns the number of writes that the read sees. */
function read() {
  if (switches.killedInRead) process.kill(process.pid, "SIGKILL");
  if (switches.staleAfterRestart && previousOp === "restart") {
    if (switches.tags && applied.length > 0) triggered.push("read after restart");
    return 0;
  }
  return switches.staleAfterCompact && previousOp === "compact" ? 0 : applied.length;
}

function respond({ op, arg }) {
  if (op === "hello")
    return { electionTicks: 4, network: "once", sizes: [1], ops: ["compact", "read"] };
  if (op === "reset") {
    applied = [];
    return {};
  }

  if (switches.neverStarts) throw new Error("no such file");
  if (op === "propose") applied.push(arg);
  if (op === "compact") compact();
  const reads = op === "read" ? [[arg, read()]] : [];
  previousOp = op;
  return {
    sent: [],
    applied,
    leader: true,
    acked: op === "propose" ? [arg] : [],
    reads,
    triggered,
  };
}

if (switches.starts) appendFileSync(switches.starts, "started\n");

for await (const line of createInterface({ input: process.stdin })) {
  triggered = switches.broadTags ? ["always"] : [];
  try {
    console.log(JSON.stringify(respond(JSON.parse(line))));
  } catch (error) {
    if (switches.waitsFor) {
      writeFileSync(join(switches.waitsFor, String(process.pid)), "");
      while (readdirSync(switches.waitsFor).length < 2) await sleep(1);
    }
    console.log(JSON.stringify({ panic: error.stack, triggered }));
  }
}
