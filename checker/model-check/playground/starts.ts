/**
 * The states in which `quorate play` can begin: free play, and the lessons. Unlike its neighbors, this file
 * runs in Node.js. It records each start as a short trace, which is embedded in the page.
 *
 * Each step of a lesson is a script and a text. The page runs the script with `runScript` (moves.ts):
 *
 *     crash 1, propose 1, timeout 1   S1 crashes, receives a write, or times out
 *     lose 2                          a message to S2 is lost
 *     deliver                         all messages arrive
 *     partition 12, heal              S1 and S2 are split off, or all links heal
 *     run 0                           time passes until a leader is stable, with seed 0
 *     seek 15                         the run goes to step 15 of the lesson's trace
 *     release etcd-3.4                all members switch to that release
 */

import { range } from "es-toolkit";

import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { buildModel, resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { startPath, type ClusterStep } from "#model/cluster/path.ts";
import { initialStatesByScenario } from "#model/cluster/scenarios/built-in-states.ts";
import {
  defaultMemberIdentities,
  emptyMember,
  type MemberSpec,
} from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import incidentTrace from "#traces/examples/incident.trace.json" with { type: "json" };
import type { Trace } from "#traces/format/documents.ts";
import { recordTrace } from "#traces/format/record.ts";
import type { PlaygroundStart } from "#traces/render/trace-page.ts";

/** Selects the steps that are taken before the reader begins. They end once it accepts no enabled step. */
type Opening = (step: ClusterStep, stepCount: number) => boolean;

/** A module's members may exchange messages forever. */
const maxOpeningSteps = 100;

function recordStart(setup: ModelSetup, opening?: Opening) {
  const cluster = createUnreducedCluster(setup);
  const path = startPath(cluster);
  for (let count = 0; opening && count < maxOpeningSteps; count += 1)
    if (!path.take((step) => opening(step, count))) break;
  const claim = { kind: "walk", property: "WhatIf" } as const;
  const header = { ...setup, claim, reason: "a start of the playground" };
  return recordTrace(header, createUnreducedStateMachine(cluster), path.steps);
}

/** Returns a model whose members are named S1, S2 and so on. It has etcd's default timers. */
function buildCluster(variant: RaftVariant | string, specs: readonly MemberSpec[]): ModelSetup {
  const setup = buildModel(variant, { scenario: "leader-crash", members: specs.length });
  const cluster = specs.map((spec, i) => ({ ...spec, name: `S${i + 1}`, id: String(i + 1) }));
  return { ...setup, scenario: { ...setup.scenario, name: "play", term: 1, cluster } };
}

const listHealthyMembers = (count: number): MemberSpec[] =>
  range(count).map((i) => ({
    condition: "up",
    role: i === 0 ? "leader" : "follower",
    term: 1,
    vote: 1,
    lead: 1,
    commit: 1,
    log: [{ term: 1, last: 1 }],
  }));

/** Leads to Figure 8 (c) of the Raft paper: S1 copies its entry 2 to S2 and S3, and no more. */
function recordFigure8(variant: RaftVariant | string) {
  const members = defaultMemberIdentities(5).map(({ node }) => node);
  const specs = members.map((id) => initialStatesByScenario["figure-8"].member(id, 4, { members }));
  const setup = buildCluster(variant, specs);
  const scenario = { ...setup.scenario, term: 4, oneEntryPerAppend: true };
  const searchConfig = overrideSearchConfig(setup.searchConfig, { loss: maxOpeningSteps });
  return recordStart({ ...setup, scenario, searchConfig }, ({ action }, stepCount) => {
    if (stepCount === 0) return action.kind === "tick" && action.member === 1;
    if (!("message" in action)) return false;
    const { type, to, entries } = action.message;
    if (type === "MsgApp" && to > 3) return action.kind === "lose";
    return action.kind === "deliver" && !entries.some(({ last }) => last === 3);
  });
}

/** The first four steps follow the trace that matches the incident's log. */
const incidentSteps = [
  [
    "seek 15",
    "mn-1 replies to a heartbeat with its higher term, and campaigns. A member that believes it has a leader ignores campaigns for a while: that is its lease.",
  ],
  [
    "seek 71",
    "The first loop: because of the lease, the others have not learned mn-1's new term. Watch what its reply does to each leader that they elect.",
  ],
  [
    "seek 147",
    "The second loop: the leases run out, and mn-1 keeps timing out first. Its log is too old to win, but watch what its vote requests do to the others' timers.",
  ],
  ["seek 169", "The outage ends only when another member happens to time out before mn-1."],
  [
    "seek 0, release etcd-3.4+prevote, timeout 2, deliver",
    "Now the model runs the same reboot with PreVote: mn-1 asks whether it could win before it raises its term. Watch its term, and the others' timers.",
  ],
  ["run 0", "Time passes, with random timeouts. See whether mn-1 can still delay the election."],
] as const;

// A lesson's text says what is done and what to watch. The outcome depends on the variant.
const figure8Steps = [
  ["crash 1, lose 2, lose 3", "S1 crashes, and both copies of its entry 3 are lost on their way."],
  [
    "timeout 5",
    "S5 times out. Its last entry is of term 3, and no running member has a newer one.",
  ],
  ["deliver", "The messages arrive. Watch entry 2 in the members' logs."],
] as const;

/**
 * Lists the starts of a playground. It opens on `scenario`, or else a healthy cluster. The lessons follow.
 *
 * @throws UsageError if the scenario is unknown, or does not allow that many members.
 */
export function listStarts(variant: RaftVariant, options: StartOptions): PlaygroundStart[] {
  const first = createFreePlay(variant, options);
  return [first, ...listLessons(variant, first.trace.members.length)];
}

/** Lists the starts if no variant is named: the cluster of the incident, and lessons in the paper's Raft. */
export function listIncidentStarts(options: StartOptions): PlaygroundStart[] {
  const first = createFreePlay("etcd-3.1.4", { scenario: "rejoin", ...options });
  return [first, ...listLessons("raft-basic", first.trace.members.length)];
}

interface StartOptions {
  readonly members?: number;
  readonly scenario?: string;
}

function createFreePlay(variant: RaftVariant | string, options: StartOptions): PlaygroundStart {
  // A scenario's own network may count no ticks. We use a synchronous one, which a move relaxes when it needs to.
  const given = resolveModelOptions(variant, { ...options, delay: "sync" });
  const { name, description, members } = given.scenario;
  const invitation = "Click a member's name to crash it, isolate it or give it a write.";
  if (options.scenario !== undefined)
    return {
      title: `Scenario ${name}`,
      introduction: `${description} ${invitation}`,
      trace: recordStart(given),
    };

  const healthy = recordStart(buildCluster(variant, listHealthyMembers(members)));
  return { title: "Free play", introduction: invitation, trace: healthy };
}

function listLessons(variant: RaftVariant | string, members: number): PlaygroundStart[] {
  const follower = listHealthyMembers(2)[1]!;
  const crashed = { ...follower, condition: "down", lead: 0 } as const;
  const figure8 =
    "As in the Raft paper, S1 leads term 4 and has copied entry 2, of term 2, to a majority.";
  const healthy = recordStart(buildCluster(variant, listHealthyMembers(members)));
  return [
    {
      title: "A first election",
      introduction:
        "Every member starts as a follower. Who becomes the leader, and by whose votes?",
      topic: "election",
      trace: recordStart(buildCluster(variant, Array<MemberSpec>(members).fill(emptyMember))),
      steps: [
        ["timeout 1", "S1's timeout expires first, and it asks the others for their votes."],
        ["deliver", "The messages arrive. S1 needs a majority, which includes its own vote."],
      ],
    },
    {
      title: "A leader crashes",
      introduction: "S1 leads term 1. Who takes over if it crashes, and when?",
      topic: "election",
      trace: healthy,
      steps: [
        ["propose 1, deliver", "S1 receives a write. It is committed once a majority has it."],
        ["crash 1", "S1 crashes. No heartbeat resets the others' timers any more."],
        ["run 0", "Time passes. The member whose random timeout expires first asks for votes."],
      ],
    },
    {
      title: "A split vote",
      introduction: "The leader of three members is down. What if the other two time out together?",
      topic: "splitVote",
      trace: recordStart(buildCluster(variant, [crashed, follower, follower])),
      steps: [
        ["timeout 2, timeout 3", "S2 times out, and so does S3 before S2's request has arrived."],
        ["deliver", "The requests arrive. A member has only one vote in each term."],
        ["run 0", "Each draws a new random timeout, so they are unlikely to collide again."],
      ],
    },
    {
      title: "A leader in the minority",
      introduction:
        "S1 leads five members. What becomes of a write that it takes during a partition?",
      topic: "entry",
      trace: recordStart(buildCluster(variant, listHealthyMembers(5))),
      steps: [
        ["partition 12", "The network splits S1 and S2 off from the other three."],
        [
          "propose 1, deliver",
          "S1 receives a write, entry 2. To commit it, S1 needs three copies.",
        ],
        ["timeout 3, deliver", "S3 hears no heartbeat, and campaigns among the majority."],
        ["heal, run 0", "The network heals. Watch S1's write in the members' logs."],
      ],
    },
    {
      title: "The incident",
      introduction:
        "This run matches the log of a real outage of etcd 3.1.4. mn-1 is back from a reboot with a stale log and a higher term. It cannot win an election, so how can it keep the others from leading?",
      topic: "disruption",
      trace: incidentTrace as unknown as Trace,
      opensAfter: 0,
      steps: incidentSteps,
    },
    {
      title: "Figure 8",
      introduction: `${figure8} Would it be safe to commit that entry?`,
      topic: "safeCommit",
      trace: recordFigure8(variant),
      steps: figure8Steps,
    },
    {
      title: "Figure 8, with the bug",
      introduction: `${figure8} This variant has a bug: S1 has counted those copies, and committed the entry. What goes wrong?`,
      topic: "entry",
      trace: recordFigure8("mutant:commits-older-term-by-counting"),
      steps: figure8Steps,
    },
  ];
}
