/**
 * `npm run test:hashicorp-raft`: a member returns to many clusters of the real library, and the model says
 * the same; so it does of a vote that is half saved. Needs Go and Debian's golang-github-hashicorp-raft-dev.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { odds } from "../../../checker/api.ts";
import { returning } from "./scenario.ts";

const clusters = 50;
const termsAhead = 12;
const heartbeatMs = 2000;

/** The model's worst cases (hashicorp-raft.test.ts), in heartbeat timeouts. */
const most = { deposed: 2, took: 3.6 };

const folder = mkdtempSync(join(tmpdir(), "quorate-hashicorp-raft-"));
try {
  const votes = linesOf("half-a-vote", []);
  console.log(votes.join("\n"));
  const isAsExhibited = votes.join() === "whole vote: entry kept,half a vote: entry lost";
  const returns = linesOf("main", [clusters, termsAhead, heartbeatMs]).map(
    (line) => JSON.parse(line) as Return,
  );
  process.exitCode = agrees(returns) && isAsExhibited ? 0 : 1;
} finally {
  rmSync(folder, { recursive: true });
}

interface Return {
  readonly deposed: number;
  readonly tookMs: number;
}

/** What a Go program of this folder prints. */
function linesOf(program: string, args: readonly number[]): readonly string[] {
  const binary = join(folder, program);
  const source = fileURLToPath(new URL(`${program}.go`, import.meta.url));
  const env = {
    ...process.env,
    GO111MODULE: "off",
    GOPATH: "/usr/share/gocode",
    GOFLAGS: "",
    CGO_ENABLED: "0",
  };
  run("go", ["build", "-o", binary, source], env);
  return run(binary, args.map(String), env).trim().split("\n");
}

function run(command: string, args: readonly string[], env: NodeJS.ProcessEnv): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, { env, encoding: "utf8" });
  if (status === 0) return stdout;
  throw new Error(`${command}: ${error?.message ?? stderr}`);
}

function agrees(all: readonly Return[]): boolean {
  const times = all.map(({ tookMs }) => tookMs / heartbeatMs);
  const found = {
    deposed: Math.max(...all.map(({ deposed }) => deposed)),
    took: Math.max(...times),
    mean: times.reduce((sum, time) => sum + time, 0) / times.length,
  };
  const electionTick = 10;
  const { meanTicks } = odds({
    variant: "hashicorp-raft-1.3",
    scenario: returning(termsAhead),
    electionTick,
  });
  const expected = { ...most, mean: (meanTicks ?? Infinity) / electionTick };
  console.table({ library: found, model: expected });
  const isNear = Math.abs(found.mean / expected.mean - 1) < 0.15;
  return isNear && found.deposed <= expected.deposed && found.took <= expected.took * 1.05;
}
