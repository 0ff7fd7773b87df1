/** The shape of a cluster as a system to explore. */

import type {
  applySharedEffect,
  SharedEffect,
  Environment,
  EnvironmentObservation,
} from "./environment.ts";
import type { Member, MemberObservation, isLinkUp } from "./member.ts";
import type { hasHeardLeaderOrCandidate } from "../raft/election.ts";
import type { Message } from "../raft/message.ts";
import type { StepCache } from "./step-cache.ts";
import type { SearchConfig } from "./config.ts";
import type { MemberIdentity } from "./scenarios.ts";
import type { Rules } from "../raft/rules.ts";
import type { MemberTransition } from "./effect.ts";

/** A cluster under rules, in a scenario and a regime, in the shape of the explorer's `System`. */
export interface Cluster {
  readonly name: string;
  readonly processCount: number;
  readonly members: readonly MemberIdentity[];
  readonly initial: readonly [
    { readonly localStates: readonly Member[]; readonly shared: Environment },
  ];
  readonly localStateKey: (member: Member) => string;
  readonly compactLocalStateKey: (member: Member) => string;
  readonly sharedKey: (environment: Environment) => string;
  readonly messageKey: (message: Message) => string;
  readonly sharedEffectKey: (sharedEffect: SharedEffect) => string;
  readonly transitions: (processIndex: number, member: Member) => MemberTransitions;
  readonly guard: (
    environment: Environment,
    sharedEffect: SharedEffect,
  ) => ReturnType<typeof applySharedEffect>;
  readonly view: (environment: Environment) => number;
  readonly receive: (processIndex: number, member: Member, message: Message) => MemberReceiveResult;
  /** null where the regime asks for no such reduction, or a planted bug rules it out. */
  readonly canonical: ClusterCanonicalizer | null;
  readonly observe: (processIndex: number, member: Member) => MemberObservation;
  readonly observeShared: (environment: Environment) => EnvironmentObservation;
  readonly actionKinds: readonly string[];
  readonly bounds: readonly string[];
  readonly steps: StepCache;
  /** Does a message from one member reach another, as far as this member's links show? */
  readonly carries: typeof isLinkUp;
  readonly hasHeard: typeof hasHeardLeaderOrCandidate;
  readonly rules: Rules;
  /** Those of each member, which may have some of its own. */
  readonly memberRules: readonly Rules[];
  /** As in the regime, or "none" where that reduction is not sound. */
  readonly abstraction: NonNullable<SearchConfig["reductions"]["abstraction"]>;
  /** This cluster without the normalization of members after each step, for traces; absent if there is none. */
  readonly unreduced?: Cluster;
}

export interface MemberReceiveResult {
  readonly outcomes: readonly {
    readonly localState: Member;
    readonly sharedEffect: SharedEffect | null;
  }[];
  readonly refusedBy: string | null;
}

/** What the explorer does to a state to make it canonical. */
export interface MemberRelabelling {
  readonly key: string;
  readonly apply: (processIndex: number, member: Member) => Member;
  readonly hit: string | null;
  /** Where each slot goes; absent: all stay. */
  readonly processIndexes?: readonly number[];
  /** If it is unknown which of two states this is, this leads to the other one. */
  readonly other?: MemberRelabelling;
  readonly applyShared?: (environment: Environment) => Environment;
}

export interface ClusterCanonicalizer {
  readonly signature: (processIndex: number, member: Member) => string;
  readonly relabelling: (signatures: readonly string[]) => MemberRelabelling | null;
  /** Every renaming under which states count as one, without the identity. */
  readonly symmetries: readonly MemberRelabelling[];
}

export interface MemberTransitions {
  readonly transitions: readonly MemberTransition[];
  /** The one move that may come before all others (see partial-order.ts), or null. */
  readonly ample: number | null;
  readonly refused: readonly string[];
}
