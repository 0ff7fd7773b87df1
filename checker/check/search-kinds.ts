/**
 * Lists the kinds of search, and how the rules of verdict.ts and stopping.ts treat each.
 * For example, a livelock of the base is shown in the table, but does not make the check of a module fail.
 */

export interface Policy {
  /** Its results compare a change with its base, and never affect the answer. */
  readonly isInformational?: true;
  /** It fills in the table of the scenario, so it still runs after a violation of liveness. */
  readonly outlastsViolation?: true;
  /** It tries every kind of step, so a check that has it must run all of a module's code. */
  readonly triesEveryStep?: true;
  /** It begins in an ordinary cluster, which a module's `allowsStart` must not rule out. */
  readonly needsItsStart?: true;
  /** The check has made up its membership change, so a module may refuse that. */
  readonly mayRefuseChange?: true;
}

/** The screen lists the kinds in this order. */
const policies = {
  /** The user's scenario or else rejoin, searched or simulated. */
  scenario: { outlastsViolation: true },
  otherScenario: {},
  everydayFault: { needsItsStart: true, mayRefuseChange: true },
  randomFaults: { triesEveryStep: true },
  generatedStarts: {},
  /** The proof of safety. */
  anyNetwork: {},
  /** The proof of a stable leader. */
  anyState: {},
  /** All searches together, which must have run all of a change. */
  wholeCheck: {},
  /** The built-in variant that a change extends, in rejoin. */
  base: { isInformational: true, outlastsViolation: true },
  /** A change and its base in simulated outages. */
  otherOutages: { isInformational: true },
} satisfies Record<string, Policy>;

export type SearchKind = keyof typeof policies;

export const searchKinds = Object.keys(policies) as SearchKind[];

export const policyOf = ({ kind }: { readonly kind: SearchKind }): Policy => policies[kind];
