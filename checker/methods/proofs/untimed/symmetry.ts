/**
 * Serializes an untimed state with its members in a canonical order. Two states have the same key
 * only if they are equal up to a permutation of members, which preserves behavior (see
 * model/reductions/symmetry.ts). The order comes from color refinement, and members that it cannot
 * distinguish keep their positions. That can only leave equivalent states apart.
 */

import { ProofFailure } from "../../method.ts";
import { untimedBudgetKinds } from "./model.ts";
import type { UntimedMember, UntimedState } from "./model.ts";

export interface CanonicalForm {
  readonly key: string;
  /** The process indexes, in the order in which the key lists the members. */
  readonly order: readonly number[];
}

/** A key has one UTF-16 code unit per number. */
const codeLimit = 2 ** 16;
const refinementRounds = 2;

/** Returns a function that computes canonical forms. Keys of different functions are unrelated. */
export function createUntimedCanonicalizer(size: number): (state: UntimedState) => CanonicalForm {
  /** Identifies a sequence of messages by the ID of its prefix and the shape of its last message. */
  const sequences = new Map<number, number>();
  /** The sequence in the channel from `i` to `j` is at `i * size + j`. An empty one is 0. */
  const channels = new Int32Array(size * size);

  function identifyChannels({ messages }: UntimedState): void {
    channels.fill(0);
    for (const { from, to, shape } of messages) {
      const extended = channels[from * size + to]! * codeLimit + toCode(shape);
      if (!sequences.has(extended)) sequences.set(extended, toCode(sequences.size + 1));
      channels[from * size + to] = sequences.get(extended)!;
    }
  }

  /** Combines the color of each member with the colors of the others and its relations to them. */
  const refineColors = ({ members }: UntimedState, colors: readonly number[]): number[] =>
    members.map(({ node }, i) => {
      let color = hashPair(colors[i]!, node.relations[i]!);
      for (let j = 0; j < size; j += 1) {
        const outgoing = hashPair(node.relations[j]!, channels[i * size + j]!);
        const incoming = hashPair(members[j]!.node.relations[i]!, channels[j * size + i]!);
        color = (color + hashPair(hashPair(colors[j]!, outgoing), incoming)) | 0;
      }
      return color;
    });

  return (state) => {
    const { members, budget } = state;
    identifyChannels(state);
    let colors = members.map((member) => hashPair(member.node.shape, encodeCondition(member)));
    for (let round = 0; round < refinementRounds; round += 1) colors = refineColors(state, colors);
    const order = members.map((_, i) => i).sort((a, b) => colors[a]! - colors[b]!);
    const codes = untimedBudgetKinds.map((kind) => toCode(budget[kind]));
    for (const i of order) {
      const member = members[i]!;
      codes.push(toCode(member.node.shape), toCode(encodeCondition(member)));
      for (const j of order) codes.push(toCode(member.node.relations[j]!), channels[i * size + j]!);
    }
    return { key: String.fromCharCode(...codes), order };
  };
}

const advanceCodes = { none: 0, pending: 1, late: 2 };

/** Packs the fields of a member other than its node into one number. */
function encodeCondition(member: UntimedMember): number {
  const { up, isolated, isTarget, isLeaseExpired, advance, silence } = member;
  const flags =
    Number(up) + 2 * Number(isolated) + 4 * Number(isTarget) + 8 * Number(isLeaseExpired);
  return flags + 16 * advanceCodes[advance] + 64 * silence;
}

function toCode(value: number): number {
  if (value >= codeLimit) throw new ProofFailure("there are too many distinct nodes or messages");
  return value;
}

/** A multiplicative hash, with the golden-ratio constant. It is not symmetric in its arguments. */
function hashPair(first: number, second: number): number {
  const product = Math.imul(Math.imul(first, 0x9e3779b1) ^ second, 0x9e3779b1);
  return product ^ (product >>> 15);
}
