/**
 * Lists the *stories* in which a change is compared with its base. A story is one or two events that happen
 * to a healthy cluster:
 *
 *     3 members, a leads: b crashes; later, b restarts
 *
 * It names no message and no term, so it means the same for both. Its letters are *roles*, which each run
 * gives to other members: a is the first leader, and b is the first follower that the story mentions.
 */

import { isEqual, range, uniq } from "es-toolkit";

import { modelsMembership } from "#model/cluster/borrowed-rules.ts";
import { listOwnInputs } from "#model/cluster/own-inputs.ts";
import type { OwnInput } from "#model/raft/inputs.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";

/** In these texts, X and Y stand for the event's roles. A request goes to whoever leads at that time. */
const eventTexts = {
  crash: "X crashes",
  restart: "X restarts",
  restartAll: "all running members restart",
  isolate: "X is cut off",
  cut: "the link between X and Y is cut",
  heal: "the network heals",
  rejoin: "X restarts with its links intact",
  write: "a client writes",
  compact: "the logs are compacted",
  transfer: "a transfer to X is requested",
  remove: "X is removed",
  addVoter: "X is added as a voter",
  addLearner: "X is added as a learner",
  input: "X gets the input",
};

export interface StoryEvent {
  readonly kind: keyof typeof eventTexts;
  /** The members that it concerns. Role 0 is a. */
  readonly roles: readonly number[];
  /** One of the module's own inputs. Its peer, if it has one, is the second role. */
  readonly input?: Omit<OwnInput, "peer">;
}

/** What lies between two events. */
interface Gap {
  readonly text: string;
  /** Ranges of time, in election timeouts. Each run draws a range, and then a time in it. */
  readonly ranges: readonly (readonly [min: number, max: number])[];
  readonly meanwhile?: readonly ("write" | "compact")[];
}

/** The second event meets the messages of the first, the election that it causes, or its outcome. */
const [moment, soon, later] = [[0, 0.3], [0.3, 2], [2, 4]] as const; // prettier-ignore

const gapsOfSmallCluster: readonly Gap[] = [
  { text: "a moment later", ranges: [moment] },
  { text: "soon after", ranges: [soon] },
  { text: "later", ranges: [later] },
];

/** With four or five members, three stories for each two events would take most of the time. */
const gapsOfLargeCluster: readonly Gap[] = [{ text: "then", ranges: [moment, soon, later] }];

/** A member that has been absent has usually missed something. */
const gapsBeforeReturn: readonly Gap[] = [
  { text: "soon, after a write", ranges: [[0.2, 0.8]], meanwhile: ["write"] },
  { text: "later, after two writes", ranges: [later], meanwhile: ["write", "write"] },
  {
    text: "later, after a write and a compaction",
    ranges: [later],
    meanwhile: ["write", "compact"],
  },
];

/** The cluster of a story. If it has more members than voters, the last role is outside until it is added. */
export interface Shape {
  readonly members: number;
  readonly voters: number;
}

export interface Story {
  readonly shape: Shape;
  readonly first: StoryEvent;
  readonly second?: { readonly gap: Gap; readonly event: StoryEvent };
}

export const listEvents = ({ first, second }: Story): StoryEvent[] =>
  second === undefined ? [first] : [first, second.event];

/** Tests whether a story has one event, or is that of a follower which returns after it has missed some writes. */
export const isPlain = ({ first, second }: Story): boolean =>
  !second || (second.gap === gapsBeforeReturn[1] && first.roles[0] === 1 && first.kind !== "cut");

/** Lists every story of a cluster. Those that begin alike are adjacent, and so can share that part of a run. */
export function listStories(shape: Shape, setup: ModelSetup): Story[] {
  const events = listPossibleEvents(shape, setup);
  const gaps = shape.members > 3 ? gapsOfLargeCluster : gapsOfSmallCluster;
  const stories = events
    .filter((first) => !endsPartition(first))
    .flatMap((first): Story[] => [
      { shape, first },
      ...[...gaps, ...gapsBeforeReturn].flatMap((gap) =>
        events
          .filter((event) => mayFollow(first, event))
          .filter((event) => gap.meanwhile === undefined || isReturn(first, event))
          .map((event) => ({ shape, first, second: { gap, event } })),
      ),
    ]);
  return stories.filter(isCastInOrder);
}

function listPossibleEvents({ members, voters }: Shape, setup: ModelSetup): StoryEvent[] {
  const rules = resolveSetupRules(setup);
  const each = range(members).map((role) => [role]);
  const pairs = each.flatMap(([x]) => range(members).flatMap((y) => (x === y ? [] : [[x!, y]])));
  const links = pairs.filter(([x, y]) => x! < y!);
  const create = (kinds: StoryEvent["kind"][], cases: number[][]) =>
    kinds.flatMap((kind) => cases.map((roles) => ({ kind, roles })));

  const inputs = listOwnInputs(rules, rules.members[0]!)
    .filter(({ peer }) => peer === undefined || peer === rules.members[1])
    .flatMap(({ peer, ...input }) =>
      create(["input"], peer === undefined ? each : pairs).map((event) => ({ ...event, input })),
    );
  return [
    ...create(["crash", "restart", "isolate", "rejoin", "transfer"], each),
    ...create(["remove"], modelsMembership(setup.variant) ? each : []),
    ...create(["restartAll", "heal", "write", "compact"], [[]]),
    ...create(["cut"], links),
    ...create(["addVoter", "addLearner"], each.slice(voters)),
    ...inputs,
  ];
}

const endsPartition = ({ kind }: StoryEvent): boolean => kind === "heal" || kind === "rejoin";

/** Tests whether the second event undoes a crash or a partition. */
function isReturn(first: StoryEvent, second: StoryEvent): boolean {
  if (second.kind === "heal") return first.kind === "isolate" || first.kind === "cut";
  if (second.roles[0] !== first.roles[0]) return false;
  return second.kind === "rejoin"
    ? first.kind === "isolate"
    : second.kind === "restart" && first.kind === "crash";
}

/** Rules out a second event that could have no effect, such as the crash of a member that is down. */
function mayFollow(first: StoryEvent, second: StoryEvent): boolean {
  if (endsPartition(second)) return isReturn(first, second);
  const isAboutSame = second.roles.includes(first.roles[0]!);
  if (first.kind === "remove") return !isAboutSame;
  if (first.kind === "crash" && isAboutSame)
    return !["crash", "isolate", "cut"].includes(second.kind);
  if (first.kind === "isolate" && isAboutSame) return !["isolate", "cut"].includes(second.kind);
  return !(first.kind === "cut" && second.kind === "cut" && isEqual(first.roles, second.roles));
}

/** Followers are interchangeable, so only the story that mentions b before c is told. A newcomer is added first. */
function isCastInOrder(story: Story): boolean {
  const { members, voters } = story.shape;
  const events = listEvents(story);
  const followers = uniq(events.flatMap(({ roles }) => roles)).filter((x) => x > 0 && x < voters);
  if (followers.some((role, i) => role !== i + 1)) return false;
  const debut = events.find(({ roles }) => roles.includes(voters));
  return members === voters || debut?.kind === "addVoter" || debut?.kind === "addLearner";
}

/** Returns a text such as "3 members, a leads: b crashes; later, b restarts". */
export function describeStory({ shape, first, second }: Story): string {
  const sequel = second === undefined ? "" : `; ${second.gap.text}, ${describeEvent(second.event)}`;
  return `${shape.voters} members, a leads: ${describeEvent(first)}${sequel}`;
}

export const nameRole = (role: number): string => String.fromCodePoint(97 + role);

function describeEvent({ kind, roles, input }: StoryEvent): string {
  const [x = "", y = ""] = roles.map(nameRole);
  const text = eventTexts[kind].replace("X", x).replace("Y", y);
  if (input === undefined) return text;
  const value = input.value === undefined ? "" : ` ${input.value}`;
  return `${text} ${input.name}${value}${y === "" ? "" : ` about ${y}`}`;
}
