/**
 * An experiment that shows what PreVote prevents. At the end of a trace, a follower is cut off, times
 * out and reconnects. Without PreVote it has raised its term, which deposes the leader. Unlike the
 * time of a recovery, that does not depend on the random timeouts.
 */

import { range } from "es-toolkit";

import { leaderChangeLabels } from "#model/cluster/edge-labels.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { PreVoteExperiment } from "#traces/render/html/page-data.ts";
import { formatStepUrlHash } from "#traces/render/html/page-helpers.tsx";
import { UsageError } from "#traces/util/usage-error.ts";
import { openBranch } from "./branch.ts";
import {
  choosePreVoteMove,
  formatLink,
  linkParameter,
  moveAtEnd,
  runScript,
  type Position,
} from "./moves.ts";
import { runUntilStable } from "./runs.ts";

const runs = 10;

const rejoin = (position: Position, member: number): Position =>
  runScript(position, `isolate ${member}, timeout ${member}, heal`);

/**
 * Runs the experiment with the moves that a reader would make.
 *
 * @param preferred - The members to cut off, if one of them is not the leader.
 * @returns Null unless the leader is deposed in every run without PreVote, and in none with it.
 */
export function runPreVoteExperiment(
  trace: Trace,
  preferred: readonly string[],
): PreVoteExperiment | null {
  const names = trace.members.map(({ name }) => name);
  const { leader, members } = trace.steps.at(-1)!;
  const member = [...preferred, ...names].find((name) => name !== leader && members[name]?.up);
  if (leader === null || member === undefined) return null;
  const id = names.indexOf(member) + 1;
  const countDepositions = ({ branch }: Position): number =>
    range(runs).filter((seed) => {
      const steps = [...branch.steps.slice(branch.shared), ...runUntilStable(branch, seed).steps];
      return steps.some(({ edgeLabels }) => edgeLabels & leaderChangeLabels);
    }).length;
  function formatQuery(position: Position): string {
    const run = moveAtEnd(position, "run", 0);
    const deposition = run.branch.steps.findIndex(
      ({ edgeLabels }, i) => i >= run.branch.shared && edgeLabels & leaderChangeLabels,
    );
    const hash = deposition === -1 ? "" : formatStepUrlHash(deposition);
    return `?${new URLSearchParams({ [linkParameter]: formatLink(run) })}${hash}`;
  }
  try {
    const start = { branch: openBranch(trace), moves: [] };
    const asItWas = rejoin(start, id);
    const withPreVote = rejoin(moveAtEnd(start, ...choosePreVoteMove(start.branch)), id);
    if (countDepositions(asItWas) < runs || countDepositions(withPreVote) > 0) return null;
    const queries = { asItWas: formatQuery(asItWas), withPreVote: formatQuery(withPreVote) };
    return { member, leader, lastStep: trace.steps.length - 1, runs, queries };
  } catch (error) {
    if (error instanceof UsageError) return null;
    throw error;
  }
}
