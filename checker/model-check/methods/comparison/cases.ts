/**
 * Lists the *benchmark cases* in which a change is compared with its base. A case is something that happens to a
 * healthy cluster: one event, as in "the leader crashes", or the absence and return of a follower. It names
 * no message and no term, so it means the same for both variants.
 *
 * An event concerns members by their *roles*, which each run gives to other members. Role 0 is the first
 * leader, and roles 1 and 2 are two of its followers.
 */

import { listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import type { OwnInput } from "#model/raft/inputs.ts";

/** In these texts, X and Y stand for the event's roles. */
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

/** The time that a follower is away, as a range in election timeouts, and the writes that it misses. */
const shortAbsence = { timeouts: [0.2, 0.8], writes: 1 } as const;
const longAbsence = { timeouts: [2, 4], writes: 2 } as const;

// prettier-ignore
const returns = [
  { kind: "crash",   ...longAbsence,  restarts: true,  text: "restarts after two writes" },
  { kind: "crash",   ...shortAbsence, restarts: true,  text: "quickly restarts after a write" },
  { kind: "isolate", ...longAbsence,  restarts: false, text: "returns after two writes" },
  { kind: "isolate", ...longAbsence,  restarts: true,  text: "returns with a restart after two writes" },
  { kind: "crash",   ...longAbsence,  restarts: true,  text: "restarts after two writes and a compaction", compacts: true },
] as const;

export type FollowerReturn = (typeof returns)[number] & { readonly compacts?: true };

/** The cluster of a case. If it has more members than voters, the last role is outside until it is added. */
export interface Shape {
  readonly members: number;
  readonly voters: number;
}

export interface BenchmarkCase {
  readonly shape: Shape;
  readonly kind: keyof typeof eventTexts;
  readonly roles: readonly number[];
  /** One of the module's own inputs. Its peer, if it has one, is the second role. */
  readonly input?: Omit<OwnInput, "peer">;
  /** How the follower comes back, if it does. */
  readonly followerReturn?: FollowerReturn;
}

export function listCases(shape: Shape, setup: ModelSetup): BenchmarkCase[] {
  const create = (kinds: BenchmarkCase["kind"][], roleLists: number[][]): BenchmarkCase[] =>
    kinds.flatMap((kind) => roleLists.map((roles) => ({ shape, kind, roles })));
  if (shape.voters < shape.members) return create(["addVoter", "addLearner"], [[shape.voters]]);

  const either = [[0], [1]];
  const links = shape.members > 2 ? [[0, 1], [1, 2]] : [[0, 1]]; // prettier-ignore
  const rules = resolveSetupRules(setup);
  const inputs = listOwnInputs(rules, rules.members[0]!)
    .filter(({ peer }) => peer === undefined || peer === rules.members[1])
    .flatMap(({ peer, ...input }) => {
      const roleLists = peer === undefined ? either : [...links, [1, 0]];
      return create(["input"], roleLists).map((benchmarkCase) => ({ ...benchmarkCase, input }));
    });
  const possibleReturns = returns.filter(
    ({ compacts }: FollowerReturn) => !compacts || supports(rules, "snapshots"),
  );
  return [
    ...create(["crash", "restart", "isolate"], either),
    ...create(["transfer"], [[1]]),
    ...create(["restartAll", "write"], [[]]),
    ...create(["compact"], supports(rules, "snapshots") ? [[]] : []),
    ...create(["cut"], links),
    ...create(["remove"], modelsMembership(setup.variant) ? either : []),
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
