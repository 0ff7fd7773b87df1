/**
 * Defines the abstract model of one election, which the proof of a stable leader from any state
 * searches (README.md).
 *
 * One member, the *campaigner*, times out, and the others only reply to it. A term is known only as the
 * *top* term of the cluster, a "lower" one, or the "next" one. For example, the campaigner asks for
 * pre-votes for the next term. Once a majority has granted them, it enters that term, which thereby
 * becomes the top term, and leaves all other members in a lower one.
 *
 * One edge is a whole round trip, so only requests are ever in flight. steps.ts computes what a single
 * member does.
 */

import { uniqBy } from "es-toolkit";

import { createNumbering, memoizeByObject } from "#model/memoize.ts";
import type { EveryField } from "#model/raft/update.ts";
import type { Protocol } from "./checked-steps.ts";
import type { AbstractMember, RelativeTerm } from "./representatives.ts";
import {
  listReplies,
  listTallies,
  listTimeouts,
  type AbstractMessage,
  type AnyStateStep,
} from "./steps.ts";

/** A running member, and the campaigner's requests that are in flight to it, oldest first. */
interface Participant {
  readonly member: AbstractMember;
  readonly inbox: readonly AbstractMessage[];
}

/** An election in progress. It is over once every inbox is empty. */
export interface Election {
  readonly campaigner: AbstractMember;
  readonly others: readonly Participant[];
  /** How often the top term has risen, in this election and in earlier ones. */
  readonly rises: number;
  /** Whether the step that led here raised any member's term. */
  readonly raisesTerm: boolean;
}

/**
 * Members of which only the term is known. There is none for "next", because only the campaigner can
 * enter that term.
 */
const unknownMembers = {
  lower: { term: "lower", isLeaderless: false, isNotAhead: false },
  top: { term: "top", isLeaderless: false, isNotAhead: false },
} as Readonly<Record<RelativeTerm, AbstractMember>>;

export const isOver = ({ others }: Election): boolean =>
  others.every(({ inbox }) => inbox.length === 0);

/** Returns the functions that list the first states of an election, and the successors of a state. */
export function createElectionModel(protocol: Protocol) {
  const cache = new Map<string, AnyStateStep[]>();

  /** Lists a member's reactions to a message, or its timeouts if there is no message. */
  function listSteps(member: AbstractMember, message?: AbstractMessage): AnyStateStep[] {
    const key = `${numberOf(member)} ${message && numberOf(message)}`;
    if (!cache.has(key)) cache.set(key, computeSteps(member, message));
    return cache.get(key)!;
  }

  function computeSteps(member: AbstractMember, message?: AbstractMessage): AnyStateStep[] {
    if (message === undefined) return listTimeouts(member, protocol);
    if (member.campaign === undefined) return listReplies(member, message, protocol);
    return listTallies(member, message, protocol);
  }

  /** Lists the first states of an election in which member `i` times out. */
  function start(members: readonly AbstractMember[], i: number, rises: number): Election[] {
    const others = members.toSpliced(i, 1).map((member) => ({ member, inbox: [] }));
    const election = { campaigner: members[i]!, others, rises, raisesTerm: false };
    return listSteps(members[i]!).map((step) => applyCampaignerStep(election, step));
  }

  /** Lists the successors in which one member replies. Of equal members, only the first need be tried. */
  const advance = (election: Election): Election[] =>
    uniqBy(election.others, toParticipantKey).flatMap((participant) =>
      listRoundTrips(election, participant),
    );

  /** A member handles its oldest request, and the campaigner handles the response. */
  function listRoundTrips(election: Election, participant: Participant): Election[] {
    const i = election.others.indexOf(participant);
    const [request, ...inbox] = participant.inbox;
    if (request === undefined) return [];

    // Forgetting what a reply reveals about its sender is always sound, and saves states. The proof
    // needs that knowledge only once the top term has risen, or is about to.
    const mayForget = election.rises === 0 && request.term !== "next";
    return listSteps(participant.member, request).flatMap(({ member, sent, raisesTerm }) => {
      const known = mayForget ? unknownMembers[member.term] : member;
      const others = election.others.with(i, { member: known, inbox });
      const afterReply = { ...election, others, raisesTerm };
      if (sent === null) return [afterReply];
      const steps = listSteps(election.campaigner, sent);
      return steps.map((step) => applyCampaignerStep(afterReply, step));
    });
  }

  return { start, advance };
}

/**
 * Applies a step of the campaigner. If it enters the next term, that becomes the top term, and all
 * others shift down.
 */
function applyCampaignerStep(election: Election, step: AnyStateStep): Election {
  const { member: campaigner, sent } = step;
  const raisesTerm = election.raisesTerm || step.raisesTerm;
  const others =
    sent === null
      ? election.others
      : election.others.map(({ member, inbox }) => ({ member, inbox: [...inbox, sent] }));
  if (campaigner.term !== "next") return { campaigner, others, rises: election.rises, raisesTerm };
  return {
    campaigner: shiftTerm(campaigner),
    others: others.map(({ member, inbox }) => ({
      member: shiftTerm(member),
      inbox: inbox.map(shiftTerm),
    })),
    rises: election.rises + 1,
    raisesTerm,
  };
}

const shiftTerm = <Value extends AbstractMember | AbstractMessage>(value: Value): Value => ({
  ...value,
  term: value.term === "next" ? "top" : "lower",
});

const numberOfText = createNumbering();

/** Numbers the few distinct members and messages, which keeps keys short. */
const numberOf = memoizeByObject((value: AbstractMember | AbstractMessage): number =>
  numberOfText(JSON.stringify(value)),
);

const toParticipantKey = memoizeByObject(
  ({ member, inbox }: EveryField<Participant, "member" | "inbox">): string =>
    [member, ...inbox].map(numberOf).join(),
);

/**
 * Returns a key for a state. It omits the order of the members, and `raisesTerm`, which describes a
 * step and not a state.
 */
export function toElectionKey(
  election: EveryField<Election, "campaigner" | "others" | "rises" | "raisesTerm">,
): string {
  const { campaigner, others, rises } = election;
  return `${rises} ${numberOf(campaigner)} ${others.map(toParticipantKey).sort().join(" ")}`;
}
