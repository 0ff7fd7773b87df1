/**
 * Checks that a new leader has heard from a majority of its voters.
 *
 * Suppose that n1 has the voters n1 and n2, and elects itself without any message from n2. This becomes
 * a split brain only if n2 then wins the same term, which a search may need a million steps to arrange.
 * But the election itself is already wrong, so we report it at once.
 *
 * We cannot tell a vote from other messages, since their bodies are opaque. So any message counts if
 * either its sender or its receiver had reached the leader's term. A real vote always qualifies, even
 * if the adapter reports the term of one of the two members late.
 */

import { range } from "es-toolkit";

import { maxMembers } from "#checker/real-code/protocol/schema.ts";
import { labelMember, labelMembers } from "./labels.ts";
import { isQuorumOf, listAllVoters, type MemberState } from "./member-state.ts";
import type { Observation } from "./observation.ts";
import type { Fail } from "./properties.ts";

const memberIds = range(1, maxMembers + 1);
const toLinkIndex = (from: number, to: number): number => from * (maxMembers + 1) + to;

export class ElectionChecks {
  /** For each link, the highest term in which a message arrived on it. */
  readonly #contactTerms = Array<number>((maxMembers + 1) ** 2).fill(-Infinity);
  /** The first term that each member reported, indexed by ID. */
  readonly #initialTerms: (number | undefined)[] = [];

  constructor(private readonly fail: Fail) {}

  noteObservation({ member, before, after, delivered }: Observation): void {
    this.#initialTerms[member] ??= after.term;
    if (delivered === undefined) return;
    const link = toLinkIndex(delivered.from, member);
    this.#contactTerms[link] = Math.max(
      this.#contactTerms[link]!,
      delivered.term,
      before.term ?? 0,
    );
  }

  /** @param fixedVoterCount - The number of voters, if the membership cannot have changed. */
  checkNewLeader({ member, before, after }: Observation, fixedVoterCount?: number): void {
    const { term } = after;
    const isNewLeader = after.isLeader && (!before.isLeader || term !== before.term);
    // A library may be bootstrapped with a leader, whose first term then has no election.
    if (!isNewLeader || term === undefined || term === this.#initialTerms[member]) return;

    const fixedVoters = fixedVoterCount === undefined ? [] : range(1, fixedVoterCount + 1);
    const configuration: MemberState = { ...after, voters: after.voters ?? fixedVoters };
    const voters = listAllVoters(configuration);
    if (voters.length === 0) return;

    const heard = memberIds.filter(
      (id) => id === member || this.#contactTerms[toLinkIndex(id, member)]! >= term,
    );
    // The member may have changed its configuration in the same command, before or after it won.
    if (isQuorumOf(configuration, heard) || isQuorumOf(before, heard)) return;

    const silent = voters.filter((id) => !heard.includes(id));
    this.fail(
      "ElectionSafety",
      `${labelMember(member)} became the leader of term ${term} without a majority. Its voters are ${labelMembers(voters)}, and in that term it had received no message from ${labelMembers(silent)}`,
    );
  }
}
