/**
 * A scenario gives neither election timeouts nor a module's `own`. This takes both from a short past that
 * the module runs itself, once for each random draw: every member boots, and each leader is elected. It
 * uses nothing of Node.js, so that a page starts where a search does.
 */

import { attempt, isEqual, omit, pick, range, uniqBy, without } from "es-toolkit";

import {
  UnsupportedModuleError,
  type ConcreteTimeoutStepFunction,
} from "#checker/core/variant-steps/step-call.ts";
import { mergeDrawnNodes } from "#model/cluster/open-timeouts.ts";
import { maxDraws } from "#model/cluster/step-cache.ts";
import type { VariantModuleTransitions } from "#model/cluster/variant-modules.ts";
import { asLogIndex, asTerm, noIndex, noNode, noTerm, type NodeId } from "#model/raft/ids.ts";
import { stepWithoutOutput, withTimeoutDraws, type RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndex } from "#model/raft/log.ts";
import { compactLog } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createNode, type PersistentState } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { createOwnStateCodec } from "./module-step.ts";
import { hasReachedDisk, listInputsForDisk } from "./trial-disk.ts";
import { changesWithTime, electOnTrial, type TrialRunner } from "./trial-election.ts";
import type { ModuleWithStep } from "./types.ts";

/** Selects a member's draw at a position of `input.draws`, in ticks above the shortest timeout. */
type SelectDraw = (id: NodeId, position: number) => number;

/** The size at which the cache of initial states is emptied. A check builds each of them many times. */
const maxCachedStarts = 2000;

/** Returns the functions with which the model adapts a scenario. They throw `UnsupportedModuleError`. */
export function createModuleStart(
  module: ModuleWithStep,
  step: ConcreteTimeoutStepFunction,
  branches: VariantModuleTransitions["branches"],
): NonNullable<VariantModuleTransitions["start"]> {
  const { initialOwn, canonicalize } = createOwnStateCodec(module);
  const { durable = [] } = module;
  const hasOwn = Object.keys(initialOwn).length > 0;
  const cache = new Map<string, readonly NodeState[]>();

  function createRunner(memberRules: readonly RaftRules[], select: SelectDraw): TrialRunner {
    const draws = memberRules.map(({ electionTick, members }, i) =>
      range(maxDraws).map(
        (position) => electionTick + (select(members[i]!, position) % electionTick),
      ),
    );
    const errors: Error[] = [];
    function run(
      node: NodeState,
      input: Parameters<TrialRunner["step"]>[1],
      given = draws[node.id - 1]!,
    ) {
      const [error, result] = attempt<RaftStepResult, Error>(() =>
        step(node, withTimeoutDraws(input, given), memberRules[node.id - 1]!),
      );
      if (error !== null) errors.push(error);
      return result && Number.isInteger(result.node.timeout) ? result : stepWithoutOutput(node);
    }
    const create = (id: NodeId, disk: PersistentState, timeout: number, own?: NodeState["own"]) =>
      copyNode(createNode(id, disk, memberRules[id - 1]!, timeout), own && { own });
    const restart = (node: NodeState, given?: number[]): NodeState =>
      run(node, { kind: "restart", advance: 0 }, given).node;
    /** Tests whether a restart computes `own` from a draw, the ID or the disk. A constant may record a crash. */
    function derivesOwn(id: NodeId, disk: PersistentState, stored: NodeState["own"]): boolean {
      const { electionTick, members } = memberRules[id - 1]!;
      const probe = (member: NodeId, from: PersistentState, draw = electionTick) =>
        restart(create(member, from, draw, stored), range(maxDraws).fill(draw)).own;
      const own = probe(id, disk);
      return [
        ...[electionTick + 1, 2 * electionTick - 1].map((draw) => probe(id, disk, draw)),
        ...without(members, id).map((other) => probe(other, disk)),
        probe(id, advanceDisk(disk)),
      ].some((other) => !isEqual(other, own));
    }
    /** Returns the `own` that is stored beside a disk, or undefined if that is the declared one. */
    function findStoredOwn(id: NodeId, disk: PersistentState): NodeState["own"] {
      if (durable.length === 0 || disk.term === 0) return undefined;
      // These inputs lack the module's own fields, so what it throws here is not held against it.
      const trial = createRunner(memberRules, select);
      const ends = without(memberRules[id - 1]!.members, id).map((peer) =>
        listInputsForDisk(id, disk, peer).reduce(
          (node, input) => trial.step(node, input).node,
          trial.boot(id, eraseDisk(disk)),
        ),
      );
      const readDurable = ({ own = initialOwn }: NodeState) => pick(own, durable);
      if (ends.every((node) => isEqual(readDurable(node), pick(initialOwn, durable))))
        return undefined;
      const [first, ...others] = ends.filter((node) => hasReachedDisk(node, disk)).map(readDurable);
      if (first === undefined) throw new UnsupportedModuleError("unwrittenDisk");
      // A disk does not say who has led, so a field that depends on that keeps its declared value.
      const certain = durable.filter((name) =>
        others.every((own) => isEqual(own[name], first[name])),
      );
      return { ...initialOwn, ...pick(first, certain) };
    }
    const boot: TrialRunner["boot"] = (id, disk) => {
      const stored = findStoredOwn(id, disk);
      const { timeout, own } = restart(create(id, disk, draws[id - 1]![0]!, stored));
      const writesOwn = hasOwn && own && !isEqual(own, stored ?? initialOwn);
      return create(id, disk, timeout, writesOwn && derivesOwn(id, disk, stored) ? own : stored);
    };
    return { boot, step: run, errors, hasOwn, electionTick: memberRules[0]!.electionTick };
  }

  /** In a trial election, everyone votes for the leader. This takes that out of `own` if a scenario says otherwise. */
  function restoreVote(elected: NodeState, described: NodeState, { boot }: TrialRunner): NodeState {
    if (!hasOwn || elected.vote === described.vote) return elected;
    const bootWith = ({ vote }: NodeState) =>
      boot(elected.id, { ...described, vote }).own ?? initialOwn;
    const [right, wrong] = [bootWith(described), bootWith(elected)];
    const differing = Object.keys(right).filter((name) => !isEqual(right[name], wrong[name]));
    return copyNode(elected, {
      own: { ...(elected.own ?? initialOwn), ...pick(right, differing) },
    });
  }

  function runPast(nodes: readonly NodeState[], runner: TrialRunner): NodeState[] {
    const past = new Map<NodeId, NodeState>();
    const led = nodes.filter(({ lead, term }) => lead !== noNode && term > 0);
    for (const witness of uniqBy(led, ({ term }) => term)) {
      // A member that has left the term is no longer bound by what it promised, so it takes no part.
      const inTerm = nodes.filter(({ term }) => term === witness.term);
      const leader = inTerm.find(({ id }) => id === witness.lead) ?? {
        ...witness,
        id: witness.lead,
      };
      const isOther = ({ id }: NodeState) => id !== leader.id;
      let elected = electOnTrial(runner, leader, inTerm.filter(isOther));
      // In these two cases the election lies further back, so a lease from it may have expired.
      const isOld = elected === null || inTerm.some(({ electionElapsed }) => electionElapsed > 0);
      elected ??=
        electOnTrial(
          runner,
          leader,
          nodes.filter(isOther).map(({ id }) => ({ ...leader, id })),
        )?.slice(0, 1) ?? null;
      const needsOwn = hasOwn && leader.role === "leader";
      if (needsOwn && (!elected || (isOld && changesWithTime(runner, elected[0]!))))
        throw runner.errors[0] ?? new UnsupportedModuleError("unelectedLeader");
      for (const node of elected ?? [])
        if (inTerm.includes(nodes[node.id - 1]!))
          past.set(node.id, restoreVote(node, nodes[node.id - 1]!, runner));
    }
    return nodes.map((node) =>
      canonicalize(
        copyNode(node, pick(past.get(node.id) ?? runner.boot(node.id, node), ["timeout", "own"])),
      ),
    );
  }

  function prepare(nodes: readonly NodeState[], rules: readonly RaftRules[]): NodeState[] {
    const run = (select: SelectDraw) => runPast(nodes, createRunner(rules, select));
    const offsets = range(Math.max(...rules.map(({ electionTick }) => electionTick)));
    let pasts = offsets.map((offset) => run(() => offset));
    // The members' values are combined freely, so none may depend on another's draw.
    const isIndependent = (node: NodeState, i: number) => isJsonEqual(node, pasts[node.id % 2]![i]);
    if (hasOwn && !run((id) => id % 2).every(isIndependent)) {
      // A module that is not deterministic is left to the search, which names the step.
      const repeated = run(() => 0);
      if (!isJsonEqual(repeated, pasts[0])) return [...nodes];
      throw new UnsupportedModuleError("unelectedLeader");
    }
    // A module may combine two draws, such as a timeout and a jitter.
    const isKnown = (node: NodeState, i: number) =>
      pasts.some((past) => isJsonEqual(past[i], node));
    if (!run((_, position) => position % 2).every(isKnown))
      pasts = offsets.flatMap((a) =>
        offsets.map((b) => run((_, position) => (position % 2 ? b : a))),
      );
    return rules.map(({ electionTick }, i) => {
      const distinct = pasts.length > offsets.length ? pasts : pasts.slice(0, electionTick);
      return mergeDrawnNodes(
        distinct.map((past) => past[i]!),
        electionTick,
        initialOwn,
      );
    });
  }

  return {
    prepare(nodes, rules) {
      const key = JSON.stringify([nodes, rules]);
      if (cache.size >= maxCachedStarts) cache.clear();
      if (!cache.has(key)) cache.set(key, prepare(nodes, rules));
      return cache.get(key)!;
    },
    restart(before, advance, rules) {
      const options = { timeouts: "eager", normalizedFromTerm: null } as const;
      const results = branches(before, { kind: "restart", advance }, rules, options).map(
        ({ step }) => step,
      );
      // This restart precedes the initial state, so no invariant would notice a loss of persistent state.
      const omitDrawn = (node: NodeState) => omit(node, ["timeout", "own"]);
      const first = results[0]!.node;
      // Compacting committed entries loses nothing.
      const { last } = first.log.base;
      const compacts = before.log.base.last < last && last <= Math.min(before.commit, first.commit);
      const log = compacts ? compactLog(before.log, last) : before.log;
      const expected = { ...omitDrawn(first), ...pick(before, ["term", "vote"]), log };
      if (
        results.some(
          ({ node, sent, panic }) =>
            panic !== null || sent.length > 0 || !isEqual(omitDrawn(node), expected),
        )
      )
        throw new UnsupportedModuleError("cannotHost");
      return mergeDrawnNodes(
        results.map(({ node }) => node),
        rules.electionTick,
        initialOwn,
      );
    },
  };
}

/** Returns a disk that is one term, one entry and one commit further. */
function advanceDisk({ term, vote, log, commit }: PersistentState): PersistentState {
  const entry = { term: asTerm(term + 1), last: asLogIndex(lastIndex(log) + 1) };
  const runs = [...log.runs, entry];
  return { term: entry.term, vote, log: { ...log, runs }, commit: asLogIndex(commit + 1) };
}

/** Returns the disk of a new member, which knows only the membership. */
function eraseDisk({ log }: PersistentState): PersistentState {
  const base = { ...log.base, term: noTerm, last: noIndex };
  return { term: noTerm, vote: noNode, log: { base, runs: [] }, commit: noIndex };
}
