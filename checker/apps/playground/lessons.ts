/**
 * The lessons. A step says what is done and what to watch, but not what comes of it, because that
 * depends on the variant. The conclusion is computed from the run.
 */

import { compact, uniq } from "es-toolkit";

import {
  formatCountWithNoun,
  formatDuration,
  formatList,
  formatTimesOccurred,
} from "../../../traces/util/format.ts";
import { groupToMap } from "../../../traces/util/group.ts";
import { getTip, type Branch } from "./branch.ts";
import { makeMove, moveAtEnd, takeStep, type Position } from "./moves.ts";
import { presentBranch } from "./record.ts";

type Script = (position: Position) => Position;

const chain =
  (...scripts: Script[]): Script =>
  (start) =>
    scripts.reduce((position, script) => script(position), start);
const timeOut =
  (member: number): Script =>
  (at) =>
    moveAtEnd(at, "timeout", member);
const deliver: Script = (at) => moveAtEnd(at, "deliver");
const settle: Script = (at) => moveAtEnd(at, "run", 0);
const campaign = (member: number): Script => chain(timeOut(member), deliver);
const write: Script = (at) => deliver(takeStep(at, 1, "propose"));
const crash: Script = (at) => takeStep(at, 1, "crash");
const rebootWithPreVote: Script = (at) =>
  makeMove(at, { after: 0, kind: "release", argument: "etcd-3.4+prevote" });

const figure8: readonly LessonStep[] = [
  [
    "S1 crashes, and both copies of its entry 3 are lost on their way.",
    (at) => takeStep(takeStep(crash(at), 2, "lose"), 3, "lose"),
  ],
  [
    "S5 times out. Its last entry is of term 3, and that of the others of term 2 at most.",
    timeOut(5),
  ],
  ["The messages arrive. Watch entry 2 in the members' logs.", deliver],
];

/** The text that is shown while the script's moves are made. */
type LessonStep = readonly [text: string, script: Script];

/** The steps of each lesson. They follow the introduction of the start with the same title. */
export const lessons: Readonly<Record<string, readonly LessonStep[]>> = {
  "The incident": [
    [
      "mn-1 answers a heartbeat with its higher term, and campaigns. A member that has just heard from a leader ignores campaigns: that is its lease.",
      campaign(2),
    ],
    [
      "The first loop: because of the lease, the others have not learned mn-1's new term. Watch what its reply does to the leader that they elect.",
      campaign(1),
    ],
    [
      "The second loop: we let mn-1 time out first, three times. Its log is too old to win, but watch what its vote requests do to the others' timers.",
      chain(campaign(2), campaign(2), campaign(2)),
    ],
    [
      "From here on, the timeouts are random. The loops end only if another member times out in time.",
      settle,
    ],
    [
      "Now the same reboot in etcd 3.4 with PreVote: mn-1 asks whether it could win before it raises its term. Watch its term, and the others' timers.",
      chain(rebootWithPreVote, campaign(2)),
    ],
    ["The timeouts are random again.", settle],
  ],
  "A leader crashes": [
    [
      "S1 gets a write and sends it to the others. An entry is committed once a majority has it.",
      write,
    ],
    ["S1 crashes. No heartbeat resets the others' timers any more.", crash],
    ["Time passes. The member whose random timeout expires first asks for votes.", settle],
  ],
  "A new cluster": [
    ["S1's timeout expires first, and it asks the others for their votes.", timeOut(1)],
    ["The messages arrive. S1 needs a majority, which includes its own vote.", deliver],
  ],
  "A split vote": [
    ["S2 times out, and asks for votes.", timeOut(2)],
    ["S3 times out too, before that request has arrived.", timeOut(3)],
    ["The requests arrive. A member has only one vote in each term.", deliver],
    ["Each draws a new random timeout, so that they are unlikely to collide again.", settle],
  ],
  "A leader in the minority": [
    [
      "The network splits S1 and S2 off from the other three.",
      (at) => moveAtEnd(at, "partition", 12),
    ],
    ["S1 gets a write. To commit it, S1 needs three copies.", write],
    ["S3 hears no heartbeat, and campaigns among the majority.", campaign(3)],
    [
      "The network heals. Watch S1's write in the members' logs.",
      (at) => settle(moveAtEnd(at, "heal")),
    ],
  ],
  "Figure 8": figure8,
  "Figure 8, with the bug": figure8,
};

/** Says what happened in a branch: its elections, the entries that were lost, and its safety. */
export function describeRun(branch: Branch): string {
  const { timeline, violations } = presentBranch(branch);
  const events = timeline.steps.flatMap(({ events, timeMs }) =>
    events.map((event) => ({ ...event, timeMs })),
  );
  const campaigns = events.filter((event) => event.kind === "campaign").length;
  const depositions = events.filter((event) => event.kind === "deposed").length;
  const winner = events.findLast((event) => event.kind === "elected");
  const time = winner?.timeMs ? ` after ${formatDuration(winner.timeMs)}` : "";
  const result = winner ? `${winner.member} won term ${winner.term}${time}` : "nobody was elected";
  const losses = groupToMap(
    events.flatMap((event) => ("wasCommitted" in event ? event : [])),
    ({ first, wasCommitted }) => `${wasCommitted ? "committed" : "uncommitted"} entry ${first}`,
  );
  const violated = formatList(violations.map(({ claim }) => claim.property));
  return compact([
    `In ${getTip(branch).setup.variant.name}, it took ${formatCountWithNoun(campaigns, "campaign")}, and ${result}.`,
    depositions > 0 && `A leader was deposed ${formatTimesOccurred(depositions)}.`,
    ...[...losses].map(
      ([entry, lost]) => `${formatList(uniq(lost.map(({ member }) => member)))} lost the ${entry}.`,
    ),
    violated ? `The run violates ${violated}.` : "No safety invariant was violated.",
  ]).join(" ");
}
