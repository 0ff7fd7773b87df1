/**
 * Lists the benchmark cases in which a modified variant is compared with its base, the release that it
 * modifies.
 *
 * A case is something that happens to a healthy cluster. It is either one event, such as "the leader
 * crashes", or the absence and return of a follower. It mentions no message and no term, so it means
 * the same for both variants.
 *
 * Which member leads differs from run to run, so a case refers to members by role. Role 0 is the first
 * leader, and roles 1 and 2 are two of its followers. For example, this cuts the link between two
 * followers:
 *
 *     { kind: "cut", roles: [1, 2] }
 */

import { listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import type { OwnInput } from "#model/raft/inputs.ts";

/** The description of each event. X and Y are replaced with its first and second role. */
const eventTexts = {
  crash: "X crashes",
  restart: "X restarts",
  restartAll: "all members restart",
  isolate: "X is cut off",
  cut: "the link between X and Y is cut",
  write: "a client writes",
  compact: "the logs are compacted",
  transfer: "leadership is transferred",
  remove: "X is removed",
  addVoter: "a voter is added",
  addLearner: "a learner is added",
  input: "X gets the input",
};

/** How long a follower is away (a range, in election timeouts), and how many writes it misses. */
const shortAbsence = { timeouts: [0.2, 0.8], writes: 1 } as const;
const longAbsence = { timeouts: [2, 4], writes: 2 } as const;

// prettier-ignore
const followerReturns = [
  { kind: "crash",   ...longAbsence,  restarts: true,  text: "restarts after two writes" },
  { kind: "crash",   ...shortAbsence, restarts: true,  text: "quickly restarts after a write" },
  { kind: "isolate", ...longAbsence,  restarts: false, text: "returns after two writes" },
  { kind: "isolate", ...longAbsence,  restarts: true,  text: "returns with a restart after two writes" },
  { kind: "crash",   ...longAbsence,  restarts: true,  text: "restarts after two writes and a compaction", compacts: true },
] as const;

export type FollowerReturn = (typeof followerReturns)[number] & { readonly compacts?: true };

/**
 * The size of a case's cluster. If `members` exceeds `voters`, the last member starts outside the
 * configuration, so that the case can add it.
 */
export interface Shape {
  readonly members: number;
  readonly voters: number;
}

export interface BenchmarkCase {
  readonly shape: Shape;
  readonly kind: keyof typeof eventTexts;
  readonly roles: readonly number[];
  /** A custom input that the variant's module declares. If it names a peer, that is the second role. */
  readonly input?: Omit<OwnInput, "peer">;
  /** How the crashed or isolated follower returns. If this is absent, it stays away. */
  readonly followerReturn?: FollowerReturn;
}

/** Lists the cases for one cluster size, except those that need a feature which the variant lacks. */
export function listCases(shape: Shape, setup: ModelSetup): BenchmarkCase[] {
  const create = (kinds: BenchmarkCase["kind"][], roleLists: number[][]): BenchmarkCase[] =>
    kinds.flatMap((kind) => roleLists.map((roles) => ({ shape, kind, roles })));
  if (shape.voters < shape.members) return create(["addVoter", "addLearner"], [[shape.voters]]);

  const leaderOrFollower = [[0], [1]];
  const links = shape.members > 2 ? [[0, 1], [1, 2]] : [[0, 1]]; // prettier-ignore
  const rules = resolveSetupRules(setup);
  const inputs = listOwnInputs(rules, rules.members[0]!)
    .filter(({ peer }) => peer === undefined || peer === rules.members[1])
    .flatMap(({ peer, ...input }) => {
      const roleLists = peer === undefined ? leaderOrFollower : [...links, [1, 0]];
      return create(["input"], roleLists).map((benchmarkCase) => ({ ...benchmarkCase, input }));
    });
  const possibleReturns = followerReturns.filter(
    ({ compacts }: FollowerReturn) => !compacts || supports(rules, "snapshots"),
  );
  return [
    ...create(["crash", "restart", "isolate"], leaderOrFollower),
    ...create(["transfer"], [[1]]),
    ...create(["restartAll", "write"], [[]]),
    ...create(["compact"], supports(rules, "snapshots") ? [[]] : []),
    ...create(["cut"], links),
    ...create(["remove"], modelsMembership(setup.variant) ? leaderOrFollower : []),
    ...possibleReturns.map((followerReturn) => ({
      shape,
      kind: followerReturn.kind,
      roles: [1],
      followerReturn,
    })),
    ...inputs,
  ];
}

/** Returns a clause such as "a follower crashes and restarts after two writes". */
export function describeCase({ kind, roles, input, followerReturn }: BenchmarkCase): string {
  const [x = "", y = ""] = roles.map((role) => ["the leader", "a follower", "another"][role]);
  const text = eventTexts[kind].replace("X", x).replace("Y", y);
  if (followerReturn !== undefined) return `${text} and ${followerReturn.text}`;
  if (input === undefined) return text;
  const value = input.value === undefined ? "" : ` ${input.value}`;
  return `${text} ${input.name}${value}${y === "" ? "" : ` about ${y}`}`;
}
