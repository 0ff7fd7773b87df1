/** Generates Raft logs from seeded random executions of the model. */

import { Random } from "#checker/core/random.ts";
import { asLogIndex, noNode, asNodeId, asTerm, type NodeId } from "#model/raft/ids.ts";
import type { NodeInput } from "#model/raft/inputs.ts";
import { compactLog } from "#model/raft/membership.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createNode } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { createSnapshotStatusMessage } from "#model/raft/step.ts";
import { getVariantByName } from "#test/checker/analysis/incident/helpers.ts";
import { stepOrDefer } from "#test/support/deferring-step.ts";
import { createMutantStep } from "#test/support/mutants.ts";
import { formatRaftEventAsLogLine, parseRaftLine } from "#traces/format/raft-lines.ts";
import type { LogHistory, RaftLogLine } from "#checker/analysis/logs/history/history.ts";

const ids = ["a1", "b2", "c3", "d4", "e5"];
const electionTick = 5;

interface SimulatedCluster {
  readonly rules: RaftRules;
  readonly step: typeof stepOrDefer;
  readonly nodes: NodeState[];
  readonly inboxes: Message[][];
  readonly isolated: boolean[];
  readonly lines: RaftLogLine[][];
  /** The number of restarts of each member. */
  readonly restarts: number[];
  /** Whether each member's server is currently deferring the application of committed entries. */
  readonly defersApply: boolean[];
  now: number;
}

/**
 * Runs a new three-member cluster for `steps` random steps, with message loss, delay and
 * reordering, and returns its logs.
 */
export function generateRandomClusterLogs(
  variant: string,
  seed: number,
  steps: number,
): LogHistory {
  const random = new Random(seed).drawFraction;
  const cluster = createCluster(variant, 3);
  for (const [processIndex, id] of ids.slice(0, 3).entries()) {
    const emptyState = "peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0";
    appendLogLine(cluster, processIndex, `${id} became follower at term 0`);
    appendLogLine(cluster, processIndex, `newRaft ${id} [${emptyState}]`);
    appendLogLine(cluster, processIndex, `${id} became follower at term 1`);
  }
  return runCluster(cluster, steps, () => randomStep(cluster, random));
}

/**
 * Runs five members for `steps` random steps, with restarts, membership changes and log compaction,
 * and returns their logs.
 */
export function generateMembershipChangeLogs(
  variant: string,
  seed: number,
  steps: number,
): LogHistory {
  const random = new Random(seed).drawFraction;
  const cluster = createCluster(variant, 5);
  const restart: NodeInput = { kind: "restart", advance: 0, draws: "open" };
  for (const processIndex of cluster.nodes.keys())
    applyInput(cluster, processIndex, restart, random);
  const randomInt = (count: number): number => Math.floor(random() * count);
  return runCluster(cluster, steps, () => {
    const processIndex = randomInt(5);
    const node = cluster.nodes[processIndex];
    if (node === undefined) return;
    const awaitingSnapshot = node.progress.find(({ state }) => state === "snapshot");
    const choice = random();
    if (random() < 0.01)
      cluster.defersApply[processIndex] = cluster.defersApply[processIndex] !== true;
    if (choice < 0.003) applyInput(cluster, processIndex, restart, random);
    else if (choice < 0.02) {
      cluster.nodes[processIndex] = {
        ...node,
        log: compactLog(node.log, node.applied ?? node.commit),
      };
    } else if (choice < 0.03 && awaitingSnapshot !== undefined) {
      const message = createSnapshotStatusMessage(node, awaitingSnapshot.id, false);
      applyInput(cluster, processIndex, { kind: "deliver", message, draws: "open" }, random);
    } else if (choice < 0.04 && node.role === "leader") {
      const kind = (["addVoter", "addLearner", "remove"] as const)[randomInt(3)] ?? "remove";
      const change = { kind, member: asNodeId(randomInt(5) + 1) };
      applyInput(cluster, processIndex, { kind: "propose", change, draws: "open" }, random);
    } else randomStep(cluster, random);
  });
}

function runCluster(cluster: SimulatedCluster, steps: number, next: () => void): LogHistory {
  for (let i = 0; i < steps; i += 1) {
    cluster.now += 1;
    next();
  }
  const members = cluster.lines.map((lines, processIndex) =>
    toMemberHistory(ids[processIndex] ?? "", lines),
  );
  return {
    members,
    absent: [],
    clusterSize: members.length,
    reset: null,
    sources: [],
    skipped: [],
    unattributed: [],
  };
}

const toMemberHistory = (
  id: string,
  raft: readonly RaftLogLine[],
): LogHistory["members"][number] => ({
  name: id,
  id,
  version: null,
  versionFrom: null,
  settings: { heartbeatMs: null, electionMs: null, preVote: null, tickAdvance: null },
  processes: Array.from({ length: (raft.at(-1)?.process ?? 0) + 1 }, () => ({
    pid: null,
    first: { file: id, line: 1 },
    begins: true,
    end: null,
  })),
  raft,
  server: [],
});

/**
 * Creates a cluster in which the first three members are voters. Any others have not joined yet.
 */
function createCluster(variant: string, size: 3 | 5): SimulatedCluster {
  const { rules: version } = getVariantByName(variant);
  const processIndexes = Array.from({ length: size }, (_, processIndex) => processIndex);
  const members = processIndexes.map((processIndex) => asNodeId(processIndex + 1));
  const rules: RaftRules = {
    ...version,
    members,
    electionTick,
    heartbeatTick: 1,
    maxInflight: 256,
    oneEntryPerAppend: false,
  };
  const start = { term: asTerm(0), last: asLogIndex(0) };
  const base =
    size === 3 ? start : { ...start, membership: { voters: members.slice(0, 3), learners: [] } };
  const log = { base, runs: [{ term: asTerm(1), last: asLogIndex(3) }] };
  const initialVoterState = { term: asTerm(1), vote: noNode, commit: asLogIndex(3), log };
  const joiningMemberState = {
    term: asTerm(0),
    vote: noNode,
    commit: asLogIndex(0),
    log: { base, runs: [] },
  };
  const advance = rules.restartTicks === "electionTickLess1AtOnce" ? electionTick - 1 : 0;
  return {
    rules,
    step: version.module === undefined ? stepOrDefer : createMutantStep(variant),
    nodes: members.map((id) => ({
      ...createNode(id, id > 3 ? joiningMemberState : initialVoterState, rules, "open"),
      electionElapsed: advance,
    })),
    inboxes: processIndexes.map(() => []),
    isolated: processIndexes.map(() => false),
    lines: processIndexes.map(() => []),
    restarts: processIndexes.map(() => 0),
    defersApply: processIndexes.map(() => false),
    now: 0,
  };
}

function appendLogLine(
  { lines, now, restarts }: SimulatedCluster,
  processIndex: number,
  text: string,
): void {
  const parsed = parseRaftLine(text);
  if (parsed === null) throw new Error(`cannot parse the Raft line: ${text}`);
  const memberLines = lines[processIndex] ?? [];
  const place = { file: ids[processIndex] ?? "", line: memberLines.length + 1 };
  const timestamp = { ms: now, resolutionMs: 1, utcOffsetMs: 0, basis: "instant" } as const;
  memberLines.push({
    source: "raft",
    location: place,
    timestamp,
    process: restarts[processIndex] ?? 0,
    order: memberLines.length,
    text,
    parsed,
  });
}

function randomStep(cluster: SimulatedCluster, random: () => number): void {
  const { nodes, inboxes, isolated } = cluster;
  const processIndex = Math.floor(random() * nodes.length);
  if (random() < 0.002) isolated[processIndex] = isolated[processIndex] !== true;
  const choice = random();
  if (choice < 0.25) return applyInput(cluster, processIndex, tick(random() < 0.25), random);
  if (choice < 0.28 && nodes[processIndex]?.role === "leader") {
    return applyInput(cluster, processIndex, { kind: "propose", draws: "open" }, random);
  }
  const inbox = inboxes[processIndex] ?? [];
  const [message] = inbox.splice(random() < 0.9 ? 0 : Math.floor(random() * inbox.length), 1);
  if (message === undefined) return;
  applyInput(cluster, processIndex, { kind: "deliver", message, draws: "open" }, random);
}

const tick = (fires: boolean): NodeInput => ({ kind: "tick", fires, draws: "open" });

function applyInput(
  cluster: SimulatedCluster,
  processIndex: number,
  input: NodeInput,
  random: () => number,
): void {
  const { nodes, inboxes, isolated, rules } = cluster;
  const node = nodes[processIndex];
  if (node === undefined) throw new Error(`no member ${processIndex}`);
  const result = cluster.step(node, input, rules, cluster.defersApply[processIndex]);
  if (result.panic !== null) return;
  nodes[processIndex] = result.node;
  if (input.kind === "restart")
    cluster.restarts[processIndex] = (cluster.restarts[processIndex] ?? 0) + 1;
  const idOf = (id: NodeId): string => ids[id - 1] ?? "0";
  for (const event of result.events) {
    const line = formatRaftEventAsLogLine(event, rules.wording, idOf);
    if (line !== null && line.level !== "D") appendLogLine(cluster, processIndex, line.text);
  }
  for (const message of result.sent) {
    const to = message.to - 1;
    const isLost = isolated[processIndex] === true || isolated[to] === true || random() < 0.05;
    if (!isLost) inboxes[to]?.push(message);
  }
}
