/**
 * Specifies what can happen next at one member. A missing transition would turn a violation into
 * "holds" in every search, and in the reference checker too, so each case lists all of them.
 */

import { uniq } from "es-toolkit";
import { describe, expect, test } from "vitest";

import { findBuiltInVariant } from "#checker/model-check/options/variant-files.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import { createMember, untilResumed, type Member } from "#model/cluster/member.ts";
import { messageTypes } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import {
  buildFixtureSetup,
  buildInFlightMessage,
  buildLeader,
  buildNode,
  buildNodeMembershipFields,
  type FixtureOverrides,
  type ScenarioFixtureOverrides,
} from "#test/support/builders.ts";

/** Member 1 of three. By default, it is a follower without a leader, on a synchronous network. */
interface Case extends ScenarioFixtureOverrides {
  readonly node?: FixtureOverrides<NodeState>;
  readonly server?: FixtureOverrides<Member>;
  readonly network?: SearchConfigOverrides;
  readonly rules?: Partial<VersionRules>;
  readonly module?: Partial<VariantModule<{ seen: number }>>;
}

function listEnabled({ node, server, network, rules, module, ...scenario }: Case) {
  const setup = buildFixtureSetup(
    { delay: "sync", ...network },
    { start: "partition", term: 5, ...scenario },
    rules,
  );
  const variant =
    module &&
    loadVariantModuleObject(
      { extends: "etcd-3.4", step: (n, i, r, base) => base(n, i, r), ...module },
      (name) => findBuiltInVariant(name)!,
    );
  const cluster = createUnreducedCluster({ ...setup, ...(variant && { variant }) });
  const member = { ...createMember(buildNode({ lead: 0, ...node })), ...server } as Member;
  return { member, ...cluster.transitions(0, member) };
}

/** Words an action, then its effect on the environment, then the fields of the server that it changes. */
function describeTransition(before: Member, transition: ModelMemberTransition): string {
  const { action, sharedEffect, edgeLabels, localState } = transition;
  const { kind, member, draws, message, change, link, ...details } = action as Record<
    string,
    unknown
  >;
  const { spends, needsSpent, clock, inFlight } = sharedEffect ?? {};
  const shown = Object.entries(details).filter(([, value]) => value !== false);
  const labels = (["fault", "flap"] as const).filter((name) => edgeLabels & edgeLabelFlags[name]);
  const summarize = ({ node, inbox, broken, serverReads, ...server }: Member) => ({
    ...server,
    ...{ inbox: inbox.length, broken: broken?.length, reading: serverReads?.count },
  });
  const [old, now] = [summarize(before), summarize(localState)];
  const changed = (Object.keys({ ...old, ...now }) as (keyof typeof now)[])
    .filter((field) => old[field] !== now[field])
    .map((field) => `${field}=${now[field]}`);
  expect(member).toBe(1);
  return [
    [
      kind,
      "message" in action && `${action.message.type} from ${action.message.from}`,
      "link" in action && `link to ${action.link.to}${action.link.oneWay ? " one way" : ""}`,
      ...shown.map(([name, value]) => `${name}=${JSON.stringify(value).replaceAll('"', "")}`),
    ],
    [spends, needsSpent && `without ${needsSpent}`, clock, inFlight, ...labels],
    changed,
  ]
    .map((words) => words.filter(Boolean).join(" "))
    .filter(Boolean)
    .join("; ");
}

function specifyTransitions(subject: string, cases: Record<string, [Case, ...string[]]>): void {
  describe(subject, () => {
    for (const [title, [input, ...expected]] of Object.entries(cases))
      test(title, () => {
        const { member, transitions } = listEnabled(input);
        expect(uniq(transitions.map((each) => describeTransition(member, each)))).toEqual(expected);
      });
  });
}

const tick = "tick; ticks";
const leader = buildLeader();
const due = { electionElapsed: 4, timeout: 5, timeoutOpen: true };
const last = { electionElapsed: 8, timeout: 9, timeoutOpen: false };
const timeOut = "tick fires=true; ticks";
const inbox = [
  buildInFlightMessage("MsgHeartbeat", { from: 2 }),
  buildInFlightMessage("MsgVoteResp", { from: 2 }),
  buildInFlightMessage("MsgAppResp", { from: 3 }),
];
const waiting = { server: { inbox: inbox.slice(0, 1) } };
const delivery = "deliver MsgHeartbeat from 2; -1; inbox=0";

specifyTransitions("ticks", {
  "before the shortest timeout": [{ node: { ...due, electionElapsed: 3 } }, tick],
  "an open timeout may expire or not": [{ node: due }, tick, timeOut],
  "a drawn timeout leaves no choice": [{ node: { ...due, timeoutOpen: false } }, tick],
  "a leader has no timeout": [{ node: { ...leader, ...due } }, tick],
  "a module's timeout may expire or not": [{ node: due, module: {} }, tick, timeOut],
  "also if the module has shortened it": [
    { node: { ...due, electionElapsed: 2, timeout: 3, maxTimeout: 4 }, module: {} },
    tick,
    timeOut,
  ],
  "or lengthened it": [
    { node: { ...due, electionElapsed: 9, timeout: 10, maxTimeout: 12 }, module: {} },
    tick,
    timeOut,
  ],
  "but not before its time": [{ node: { ...due, electionElapsed: 3 }, module: {} }, tick],
  "a message at the bound on delay comes first": [{ ...waiting }, delivery],
  "a younger one need not": [
    { ...waiting, network: { delay: 1 } },
    tick,
    "deliver MsgHeartbeat from 2; inbox=0",
  ],
  "the tick advance excludes all else": [
    { node: due, server: { advancing: true, pendingAdvanceTicks: 2, inbox } },
    "advance; pendingAdvanceTicks=1",
    "advance fires=true; pendingAdvanceTicks=1",
  ],
  "its last tick ends it": [
    { server: { advancing: true, pendingAdvanceTicks: 1 } },
    "advance; pendingAdvanceTicks=0 advancing=false",
  ],
  "peers connect before the first tick": [
    { server: { pendingAdvanceTicks: 3 } },
    "peersConnect; advancing=true",
  ],
  "but not to an isolated member": [{ server: { pendingAdvanceTicks: 3, isolated: true } }, tick],
});

const alone = { server: { isolated: true }, budgets: { soloCampaigns: 1 } };

specifyTransitions("the limit on campaigns of an isolated member", {
  "charges a campaign that may wait": [
    { ...alone, node: due },
    tick,
    "tick fires=true; soloCampaigns ticks",
  ],
  "lets time pass once a due campaign is refused": [
    { ...alone, node: last },
    "tick; soloCampaigns ticks",
    "missedTick; without soloCampaigns ticks",
  ],
  "spares a connected member": [{ ...alone, server: {}, node: last }, tick],
  "spares a sole voter": [{ ...alone, node: { ...last, ...buildNodeMembershipFields([1]) } }, tick],
  "may be absent": [{ server: { isolated: true }, node: last }, tick],
});

const free = { delay: "async", skew: "async", timers: "free" } as const;

specifyTransitions("free timers", {
  "expire on a budget": [{ network: free, budgets: { expiries: 1 } }, "tick fires=true; expiries"],
  "and not without": [{ network: free, budgets: { expiries: 0 } }],
  "cost a module nothing if the tick sends nothing": [
    { network: free, module: {}, budgets: { expiries: 0, heartbeats: 1 } },
    "tick",
  ],
  "but a heartbeat if it does": [
    { network: free, node: leader, module: {}, budgets: { expiries: 0, heartbeats: 1 } },
    "tick; heartbeats",
  ],
  "send heartbeats on another": [
    { network: free, node: leader, budgets: { expiries: 0, heartbeats: 1 } },
    "tick; heartbeats",
  ],
});

specifyTransitions("messages", {
  "the oldest one of each sender may arrive": [
    { server: { inbox } },
    "deliver MsgHeartbeat from 2; -1; inbox=2",
    "deliver MsgAppResp from 3; -1; inbox=2",
  ],
  "or any, if they may be reordered": [
    { server: { inbox: inbox.slice(0, 2) }, network: { order: "any" } },
    "deliver MsgHeartbeat from 2; -1; inbox=1",
    "deliver MsgVoteResp from 2; -1; inbox=1",
  ],
  ...Object.fromEntries(
    messageTypes.map((type): [string, [Case, ...string[]]] => [
      `a ${type} may be duplicated or lost`,
      [
        {
          server: { inbox: [buildInFlightMessage(type, { term: 4 })] },
          network: { dup: 1, loss: 1 },
        },
        `deliver ${type} from 2; -1; inbox=0`,
        `duplicate ${type} from 2; dups`,
        `lose ${type} from 2; losses -1; inbox=0`,
      ],
    ]),
  ),
});

const sending = buildLeader({}, { state: "snapshot", pendingSnapshot: 6 });
const reports = (to: number) => [
  `reportSnapshot to=${to} hasFailed=true; waits`,
  `reportSnapshot to=${to}; waits`,
];
const ignores = (isIgnored: (reject: boolean) => boolean): Case["module"] & {} => ({
  step: (node, input, rules, base) =>
    input.kind === "deliver" && isIgnored(input.message.reject)
      ? { node, sent: [], events: [] }
      : base(node, input, rules),
});
const onePeer = { ...leader, progress: leader.progress.with(1, sending.progress[1]!) };

specifyTransitions("reports of a snapshot", {
  "take the place of a tick": [{ node: onePeer }, ...reports(2)],
  "also if the leader only sends something": [
    {
      node: onePeer,
      module: {
        step: (node, input, rules, base) => ({
          ...base(node, { ...input, kind: "propose" }, rules),
          node,
        }),
      },
    },
    ...reports(2),
  ],
  "unless the leader ignores them": [{ node: onePeer, module: ignores(() => true) }, tick],
  "or one of them": [{ node: onePeer, module: ignores((reject) => reject) }, reports(2)[1]!, tick],
});

const crash = "crash; crashes stops; up=false";
const down = { server: { up: false } };
const restart = "restart advance=0; restarts starts; up=true pendingAdvanceTicks=3";
const disk = { rules: { fsync: "never" }, budgets: { powerLosses: 1 } } as const;

specifyTransitions("crashes", {
  "strike a target": [{ budgets: { crashes: 1 } }, tick, crash],
  "and no other member": [{ budgets: { crashes: 1, powerLosses: 1 }, targets: [2] }, tick],
  "empty the inbox": [
    { ...waiting, budgets: { crashes: 1 } },
    delivery,
    "crash; crashes stops -1; up=false inbox=0",
  ],
  "unless messages outlive them": [
    { ...waiting, budgets: { crashes: 1 }, messagesOutliveCrashes: true },
    delivery,
    "crash; crashes stops -1; up=false",
  ],
  "a disk may stall": [disk, tick, "stallDisk; powerLosses"],
  "but only that of a target": [{ ...disk, targets: [2] }, tick],
  "and only on a budget": [{ rules: disk.rules }, tick],
  "a target may restart": [{ ...down, budgets: { restarts: 1 } }, restart],
  "also after a panic": [
    { server: { up: false, panic: "!" }, budgets: { restarts: 1 } },
    `${restart} panic=null`,
  ],
  "but no other member": [{ ...down, budgets: { restarts: 1 }, targets: [2] }],
  "and none without a budget": [down],
  "a new member starts without one": [
    { server: { up: false, isNew: true }, targets: [2] },
    "restart advance=0; starts; up=true pendingAdvanceTicks=3 isNew=undefined",
  ],
});

describe("a member that crashes", () => {
  const findDown = (module: Case["module"] & {}, restarts: number) =>
    listEnabled({
      node: { lead: 2, own: { seen: 1 } },
      module: { own: { seen: 0 }, init: () => ({}), ...module },
      budgets: { crashes: 1, restarts },
    }).transitions.at(-1)!.localState.node;
  const readsLead: Case["module"] = {
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      return { ...result, node: { ...result.node, own: { seen: node.lead } } };
    },
  };

  test.for([0, 1])("keeps only what its restart reads, with %i restarts", (restarts) => {
    expect(findDown({}, restarts)).toMatchObject({ lead: 0 });
    expect(findDown({}, restarts).own).toBeUndefined();
    expect(findDown({ durable: ["seen"] }, restarts)).toMatchObject({ lead: 0, own: { seen: 1 } });
    // A crash has lost the leader before the module sees the restart.
    expect(findDown(readsLead, restarts)).toMatchObject({ lead: 0 });
  });

  test("is cleared if its module has no state of its own", () => {
    const { transitions } = listEnabled({ node: { lead: 2 }, module: {}, budgets: { crashes: 1 } });
    expect(transitions.at(-1)!.localState.node.lead).toBe(0);
  });

  test("is audited for term normalization only if it can restart", () => {
    const forgetsTerm: Case["module"] = {
      step: (node, input, rules, base) =>
        base(input.kind === "restart" ? { ...node, term: 4 } : node, input, rules),
    };
    expect(() => findDown(forgetsTerm, 0)).not.toThrow();
    expect(() => findDown(forgetsTerm, 1)).toThrow("decreases the term");
  });
});

test("a disk stalls once, and the restart after the power loss reads what was synced", () => {
  const input = { ...disk, budgets: { powerLosses: 1, restarts: 1 }, node: last };
  const take = (server: Member | undefined, kind: string): Member =>
    listEnabled({ ...input, ...(server && { server }) }).transitions.find(
      (transition) => transition.kind === kind,
    )!.localState;
  const written = take(take(undefined, "stallDisk"), "tick");
  const { member, transitions } = listEnabled({ ...input, server: written });
  expect(transitions.map((each) => describeTransition(member, each))).toEqual([
    tick,
    "losePower; stops; up=false",
  ]);
  const restarted = take(take(written, "losePower"), "restart");
  expect([written.node.term, restarted.node.term]).toEqual([6, 5]);
});

const stored = (term: number) => ({ term, vote: 0, commit: 3, log: buildNode().log });

specifyTransitions("a disk that has stalled", {
  "holds up a member that waits for it": [
    { ...waiting, node: { disk: { synced: stored(4), torn: [], status: "awaited" } } },
    "losePower; stops -1; up=false inbox=0",
  ],
  "may hold a part of a torn write": [
    {
      ...down,
      node: { disk: { synced: stored(4), torn: [stored(5)], status: "awaited" } },
      budgets: { restarts: 1 },
    },
    restart,
    restart.replace(";", " writes=1;"),
  ],
});

const partitions = { budgets: { partitions: 1 } };
const isolate = "isolate; partitions; isolated=true";
const flapping = {
  flappingLinks: [
    { from: 1, to: 2, oneWay: true },
    { from: 1, to: 3, oneWay: false },
    { from: 2, to: 1, oneWay: true },
  ],
  server: { broken: [{ to: 3, oneWay: false }] },
};

specifyTransitions("partitions", {
  "isolate a target": [partitions, tick, isolate],
  "and no other member": [{ ...partitions, targets: [2] }, tick],
  "empty the inbox": [
    { ...waiting, ...partitions },
    delivery,
    "isolate; partitions -1; isolated=true inbox=0",
  ],
  "heal on a budget": [
    { server: { isolated: true }, budgets: { heals: 1 } },
    tick,
    "heal; heals; isolated=false",
  ],
  "and not on that of partitions": [{ server: { isolated: true }, ...partitions }, tick],
  "are free if unlimited": [{ unlimitedFaults: true }, tick, "isolate; flap; isolated=true"],
  "may be pauses": [{ ...partitions, pauseTicks: 3 }, tick, "pause; partitions ticks; paused=2"],
  "or either": [
    { ...partitions, openEndedPauses: true },
    tick,
    isolate,
    `pause; partitions ticks; paused=${untilResumed}`,
  ],
  "a pause lasts": [{ server: { paused: 1, inbox } }, "pause; ticks; paused=0"],
  "and ends": [{ server: { paused: 0, inbox } }, "resume; 3; paused=undefined"],
  "cut a flapping link": [
    { ...flapping, ...partitions },
    tick,
    isolate,
    "cut link to 2 one way; partitions waits; broken=2",
  ],
  "cut one while none is broken": [
    { flappingLinks: flapping.flappingLinks.slice(1), unlimitedFaults: true },
    tick,
    "cut link to 3; waits flap; broken=1",
  ],
  "heal one of several broken links": [
    {
      flappingLinks: flapping.flappingLinks.slice(1),
      server: { broken: [2, 3].map((to) => ({ to, oneWay: false })) },
      unlimitedFaults: true,
    },
    tick,
    "heal link to 3; waits flap; broken=1",
  ],
  "heal a flapping link": [
    { ...flapping, budgets: { heals: 1 } },
    tick,
    "heal link to 3; heals waits; broken=undefined",
  ],
  "are confined to flapping links if unlimited": [
    { ...flapping, unlimitedFaults: true },
    tick,
    "cut link to 2 one way; waits flap; broken=2",
    "heal link to 3; waits flap; broken=undefined",
  ],
});

const tracking = buildNodeMembershipFields([1, 2, 3]);
const transfers = (...ids: number[]) => ids.map((to) => `transfer to=${to}; transfers`);
const requests = { budgets: { proposals: 1, transfers: 1 } };
const propose = "propose; proposals";
const removal = { steps: [{ kind: "remove", member: 3 }] } as const;
const reading = { node: { lead: 2 }, server: { serverReads: { count: 1, waiting: ["1.1"] } } };

specifyTransitions("requests", {
  "a member without a leader gets none": [requests, tick],
  "not even a read": [{ budgets: { reads: 1 } }, tick],
  "a follower gets writes": [{ ...requests, node: { lead: 2 } }, tick, propose],
  "a leader gets transfers too": [{ ...requests, node: leader }, tick, propose, ...transfers(2, 3)],
  "a module gets all": [{ ...requests, module: {} }, tick, propose, ...transfers(1, 2, 3)],
  "but none without a budget": [{ node: leader, module: {} }, tick],
  "not even the retry of a read": [{ budgets: { readRetries: 1 }, ...reading }, tick],
  "a planned change is free": [
    { ...removal, node: { ...leader, ...tracking } },
    tick,
    "change; waits fault",
  ],
  "any other is not": [
    { budgets: { reconfigurations: 1 }, node: { ...leader, ...tracking } },
    tick,
    "change; reconfigurations waits",
  ],
  "a follower gets no change": [
    { ...removal, node: { ...leader, ...tracking, role: "follower" } },
    tick,
  ],
  "a follower gets a read": [
    { budgets: { reads: 1 }, node: { lead: 2 } },
    tick,
    "read context=1.1; reads; reading=1",
  ],
  "a pending one is retried on a budget": [
    { budgets: { reads: 1, readRetries: 1 }, ...reading },
    tick,
    "retryRead context=1.2; readRetries; reading=2",
  ],
  "and not without": [{ budgets: { reads: 1 }, ...reading }, tick],
  "a log may be compacted": [{ budgets: { compactions: 1 } }, tick, "compact; compactions"],
  "but not an empty one": [{ budgets: { compactions: 1 }, node: { commit: 0 } }, tick],
  "a server may stop applying": [
    { appliesLate: true, node: tracking },
    tick,
    "pauseApply; fault flap",
  ],
  "and then ticks as a fault, until it resumes": [
    { node: { ...tracking, isApplyPaused: true } },
    "tick; ticks fault",
    "resumeApply",
  ],
});

test("the second planned change says so to the environment", () => {
  const steps = [{ kind: "addVoter", member: 2 }, ...removal.steps] as const;
  const { transitions } = listEnabled({ steps, node: { ...leader, ...tracking } });
  expect(transitions.at(-1)!.sharedEffect!.change).toBe(2);
});

test("a tick that the delay forbids counts as refused", () => {
  expect([listEnabled(waiting).refused, listEnabled({}).refused]).toEqual([["delay"], []]);
});

const sparing = { sparesLeaders: true, budgets: { crashes: 1, partitions: 1, heals: 1 } } as const;

specifyTransitions("faults that spare leaders", {
  "strike a follower": [sparing, tick, crash, isolate],
  "and a pre-candidate": [{ ...sparing, node: { role: "preCandidate" } }, tick, crash, isolate],
  "but no leader": [{ ...sparing, node: leader }, tick],
  "and no candidate": [{ ...sparing, node: { role: "candidate" } }, tick],
  "unless it is cut off already": [
    { ...sparing, node: { role: "candidate" }, server: { isolated: true } },
    tick,
    crash,
    "heal; heals; isolated=false",
  ],
});
