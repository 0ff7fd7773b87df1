/** Tests what the invariants make of scripted histories in which member 1 loses power. */

import { expect, test } from "vitest";

import { History } from "#checker/core/properties/history.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { toObservableMemberState } from "#model/cluster/member.ts";
import { toStoredState } from "#model/raft/disk.ts";
import type { Message } from "#model/raft/message.ts";
import {
  buildLog,
  buildMember,
  buildMessage,
  buildNode,
  type MemberFixtureOverrides,
} from "#test/support/builders.ts";

/** A member's whole state after a step, as it differs from `start`, and what it sends. */
type Step = MemberFixtureOverrides & { sent?: Message[] };

const start = { term: 5, vote: 3, commit: 1, log: buildLog("55") };
const observe = ({ sent, ...fields }: Step) =>
  toObservableMemberState(buildMember({ ...start, ...fields }));

/** The disk stalls in the state `start`. The member takes a step, loses power, and restarts. */
function losePower(step: Step, restarted: Step = {}): Step[] {
  const disk = { synced: toStoredState(buildNode(start), []), torn: [], status: "behind" as const };
  return [
    { disk },
    { ...step, disk },
    { ...step, disk, sent: [], role: "follower", up: false },
    restarted,
  ];
}

/** The same without a stall, so that the member forgets what it has synced. */
const forget = (step: Step): Step[] => losePower(step).map(({ disk, ...rest }) => rest);

function listViolated(steps: readonly Step[]): string[] {
  const members = [1, 2].map((id) => observe({ id }));
  let past = History.begin(safetyProperties, members);
  const violated = new Set<string>();
  for (const step of steps) {
    const after = observe(step);
    const before = members.splice(after.id - 1, 1, after)[0]!;
    past = past.extend([{ before, after, sent: step.sent ?? [] }]);
    for (const { name, history, checkTransition } of safetyProperties)
      if (checkTransition?.(before, after) ?? (history && past.violations.has(history)))
        violated.add(name);
  }
  return [...violated].sort();
}

const grant = (to: number): Step => ({
  term: 6,
  vote: to,
  sent: [buildMessage("MsgVoteResp", { from: 1, to, term: 6 })],
});
const campaign: Step = {
  term: 6,
  vote: 1,
  role: "candidate",
  sent: [buildMessage("MsgVote", { from: 1, to: 2, term: 6 })],
};
const lead: Step = { term: 6, vote: 1, role: "leader" };
const commit: Step = { log: buildLog("555"), commit: 3 };

test.for<[string, Step[], string[]]>([
  ["loses an unsynced term", losePower({ term: 6 }), []],
  ["loses a synced term", forget({ term: 6 }), ["TermMonotonic"]],
  ["restarts below the term on disk", losePower({ term: 6 }, { term: 4 }), ["TermMonotonic"]],
  ["loses a vote that it has not sent", [...losePower({ term: 6, vote: 2 }), grant(3)], []],
  ["loses a vote that it has sent, and repeats it", [...losePower(grant(2)), grant(2)], []],
  [
    "loses a vote that it has sent, and casts another",
    [...losePower(grant(2)), grant(3)],
    ["VoteOncePerTerm"],
  ],
  [
    "loses a vote that it has sent, and campaigns",
    [...losePower(grant(2)), campaign],
    ["VoteOncePerTerm"],
  ],
  ["loses an unsynced vote for itself", [...losePower(campaign), grant(2)], []],
  [
    "loses a synced vote for itself",
    [...forget(campaign), grant(2)],
    ["TermMonotonic", "VoteOncePerTerm"],
  ],
  [
    "stores a new vote without its term",
    losePower({ term: 6, vote: 2 }, { vote: 2 }),
    ["VoteOncePerTerm"],
  ],
  ["stores a new term without its vote", losePower({}, { term: 6 }), []],
  [
    "wins with a lost vote, before another leader",
    [...losePower(lead), { ...lead, id: 2, vote: 2 }],
    ["ElectionSafety"],
  ],
  [
    "leads a term again without its entries",
    [...losePower({ ...lead, log: buildLog("556") }), lead],
    ["LeaderAppendOnly"],
  ],
  ["loses an entry that it has committed only in memory", losePower(commit), []],
  ["loses an entry that it has committed on disk", forget(commit), ["CommittedEntriesSurvive"]],
  [
    "tears a committed entry off its disk",
    losePower({}, { log: buildLog(""), commit: 0 }),
    ["CommittedEntriesSurvive"],
  ],
  [
    "finds its commit on disk, and drops the entry after another restart",
    [...losePower(commit, commit), { ...commit, up: false }, { ...commit, commit: 1 }, {}],
    ["CommittedEntriesSurvive"],
  ],
  [
    "leads without an entry that it has committed in memory",
    [...losePower(commit), lead],
    ["LeaderCompleteness"],
  ],
  [
    "commits another entry in the place of a lost one",
    [...losePower(commit), { term: 6, log: buildLog("556"), commit: 3 }],
    ["StateMachineSafety"],
  ],
  [
    "lowers its commit index while its disk is stalled",
    losePower({ commit: 0 }),
    ["CommitMonotonic"],
  ],
])("a member %s", ([, steps, violated]) => {
  expect(listViolated(steps)).toEqual(violated);
});
