/**
 * Warns when `--set` has also changed what a leader remembers about another member.
 *
 * Unless a scenario gives that record, it is derived from the logs (see initial-leader.ts). So
 * `--set mn-1.index=0` looks like a wiped disk, but describes a member that never had any entries,
 * and a leader that knows this. The check passes, whereas a member that has really lost its entries
 * panics.
 */

import { omit } from "es-toolkit";

import type { CheckRequest } from "#checker/model-check/check/check-request.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { createInitialProgress } from "#model/cluster/scenarios/initial-leader.ts";
import { listMemberSpecs } from "#model/cluster/scenarios/initial-state.ts";
import { listScenarioMembers, type MemberSpec } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import type { PeerProgress } from "#model/raft/node.ts";
import { formatList } from "#traces/util/format.ts";

/** Returns a note for each kind of change, with the members that it concerns. */
export function describeChangedRecords({ variant, options }: CheckRequest): string[] {
  if (options.set === undefined) return [];
  const setup = buildModel(variant, options);
  const members = listScenarioMembers(setup.scenario);
  const before = listSpecs(buildModel(variant, omit(options, ["set"])));
  const after = listSpecs(setup);

  return members.flatMap((leader, leaderIndex) => {
    // A member that --set has made a leader had no records that could change.
    if (before[leaderIndex]!.role !== "leader" || after[leaderIndex]!.role !== "leader") return [];
    const changes = members.flatMap(({ node, name }, i) => {
      if (i === leaderIndex) return [];
      const old = createInitialProgress(node, before[i]!, before[leaderIndex]!);
      const text = describeChange(old, createInitialProgress(node, after[i]!, after[leaderIndex]!));
      return text === null ? [] : { name, text };
    });
    return [...Map.groupBy(changes, ({ text }) => text)].map(([text, alike]) => {
      const names = formatList(alike.map(({ name }) => name));
      return `--set also changed what the leader ${leader.name} remembers of ${names}. ${text}`;
    });
  });
}

const listSpecs = (setup: ModelSetup): readonly MemberSpec[] =>
  listMemberSpecs(resolveSetupRules(setup), setup.scenario);

/** Describes the most important difference between two records in a sentence, or returns null if they are alike. */
function describeChange(before: PeerProgress, after: PeerProgress): string | null {
  if (after.match < before.match)
    return (
      `The acknowledged index was lowered from ${before.match} to ${after.match}, so this does not test ` +
      'the loss of acknowledged entries. For that, see lost-disk.json in "Ask about your cluster" (checker/docs/cluster.md)'
    );
  if (after.match > before.match)
    return `The acknowledged index was raised from ${before.match} to ${after.match}`;
  if (after.recentActive !== before.recentActive)
    return `The record now says "${after.recentActive ? "" : "not "}recently active"`;
  if (after.next !== before.next)
    return `The next index to send is ${after.next} instead of ${before.next}`;
  return null;
}
