/** Words the answer with which the screen and the report begin: the cause, and the fix. */

import { compact, lowerFirst } from "es-toolkit";

import {
  countRunning,
  findFastest,
  isFix,
  type Improvement,
  type PreVoteEffect,
} from "#checker/incident/diagnosis/improvement.ts";
import type { Diagnosis } from "#checker/incident/diagnosis/incident.ts";
import type { IncidentImprovement, IncidentReport, RemedyId } from "#checker/reports/incident.ts";
import type { LogStatement, OutageCause } from "#traces/logs/findings.ts";
import { adviseOnFlag, describePartialPreVote } from "./settings.ts";
import type { Advice } from "#checker/incident/diagnosis/advice.ts";
import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import { formatAtTime } from "./quotes.ts";

export const preVoteDefinition =
  "With PreVote, a member asks whether it could win before it raises its term.";

/** A clause on what each remedy makes worse, outside the model. */
export const risks: Partial<Record<RemedyId, string>> = {
  timers: "a slow disk or network then deposes a healthy leader sooner",
};

/** Lists the failures at the end of the logs, and then the cause of the analyzed outage. */
export function listCauses({ failures = [], outages, analyzed }: IncidentReport): LogStatement[] {
  if (analyzed === null) return [...failures];
  const { cause, events, nextLeader } = outages[analyzed]!;
  const others = failures.filter(({ message }) => !cause.message.includes(message));
  const loops = events.filter(({ loop, member }) => loop && member === cause.members.join());
  const cannotWin = loops.some(
    (own) => own.rules.includes("timerReset") && own.member !== nextLeader,
  );
  const effect = `It ${cannotWin ? "could not win an election, but it " : ""}kept the others from leading.`;
  const hasEffect = cause.kind === "higherTerm" && loops.length > 0;
  const parts = [others.length > 0 && "Of the outage:", cause.message, hasEffect && effect];
  return [...others, { ...cause, message: compact(parts).join(" ") }];
}

/** Says what to do. If the logs call for a remedy, that is the `fix`, and PreVote is only an `aside`. */
export function describeFix(report: IncidentReport): { fix: string | null; aside?: string } {
  const { remedy, improvement, uncheckedAdvice, outages, analyzed } = report;
  const advice = improvement?.conclusion ?? uncheckedAdvice;
  if (advice === undefined) return { fix: remedy };
  const helps = improvement?.preVote === "helps" || improvement?.rows.some((row) => row.isFix);
  const isOpen = improvement === undefined || improvement.preVote === "unknown";
  if (remedy === null)
    return { fix: helps ? advice : `None ${isOpen ? "confirmed" : "found"}. ${advice}` };
  const { differences = [] } = outages[analyzed!]!.cause;
  const isTold = helps && differences.some(({ setting }) => setting === "preVote");
  return isTold ? { fix: remedy } : { fix: remedy, aside: advice };
}

type Conclusion = readonly [IncidentImprovement["preVote"], string];

const deny = (reason: string, when = ""): Conclusion => [
  "doesNotHelp",
  `PreVote would not have helped${when}: ${reason}.`,
];
const doubt = (reason: string): Conclusion => [
  "unknown",
  `Whether PreVote helps is unknown: ${reason}.`,
];

function describeEffect({ effect, scenario }: Improvement, analysis: Diagnosis): Conclusion {
  const advice = adviseOnFlag(analysis.members);
  const { differences = [] } = analysis.outages[analysis.analyzed!]!.cause;
  const isAdvised = differences.some(({ setting }) => setting === "preVote");
  const size = scenario.cluster!.length;
  const absent = `${size - countRunning(scenario)} of ${size} members are down or cut off`;
  // The elections that follow the return of a quorum are not checked.
  const when = " before a quorum was back";
  const unprevented = "PreVote would not have prevented this outage";
  const conclusions: Record<PreVoteEffect, Conclusion> = {
    fixes: ["helps", `PreVote: ${lowerFirst(advice)}`],
    prevents: ["helps", `PreVote, which prevents such an outage: ${lowerFirst(advice)}`],
    shortens: ["doesNotPrevent", `${unprevented}, but it shortens the recovery.`],
    mayShorten: ["doesNotPrevent", `${unprevented}. Its effect on the recovery is unknown.`],
    alreadyOn: describeEnabled(analysis),
    noQuorum: deny(`no leader can be elected while ${absent}`, when),
    noContact: deny("the members were not in contact", when),
    transfer: deny("a leadership transfer skips the pre-vote"),
    oneElection: deny("the cluster needed an election, and the first one succeeded"),
    livelocks: deny("with it, a stable leader may never be elected"),
    needless: deny("with or without it, the cluster needs an election, and always recovers"),
    unconfirmed: [
      "unknown",
      `PreVote helps here, but has not passed every harder check.${isAdvised ? "" : ` ${advice}`}`,
    ],
    undecided: doubt("the checks leave it open"),
    unknownState: doubt("the logs do not show the state at the start of the outage"),
    contradicted: doubt("the outage lasted longer than the model allows without further faults"),
  };
  return conclusions[effect];
}

/** Returns the conclusion if no member is known to lack PreVote. One that raised the term still may. */
function describeEnabled({ members, outages, analyzed, model }: Diagnosis): Conclusion {
  if (model!.isPreVoteGuessed) return doubt("the logs do not show whether it is on");
  const { cause } = outages[analyzed!]!;
  const state = describePartialPreVote(members) ?? "PreVote is already on.";
  const suspects = members.filter(({ id, preVote }) => !preVote && cause.members.includes(id));
  if (cause.kind !== "higherTerm" || suspects.length === 0) return ["alreadyOn", state];
  return ["unknown", `${state} ${adviseOnFlag(suspects, "any member that lacks it")}`];
}

/** States what the model says about PreVote, and about the other changes that help. */
export function drawConclusion(model: Improvement, analysis: Diagnosis) {
  const [preVote, effect] = describeEffect(model, analysis);
  const fixes = model.rows.filter((row) => row.id !== "prevote" && isFix(row));
  const fastest = preVote !== "helps" && fixes.length === 0 && findFastest(model.rows);
  const others = compact([...fixes, fastest]).map(({ id, needs }) => {
    const fix = preVote === "helps" ? "Another fix is" : "A fix is";
    const gain = fastest ? "On average, such an outage is shorter with" : fix;
    return `${gain} ${needs.join(" ")}${risks[id] ? `, but ${risks[id]}` : ""}.`;
  });
  const sentences = [
    effect,
    ...others,
    preVote === "unknown" && describeDeposal(analysis),
    analysis.outages[analysis.analyzed!]!.cause.kind === "leaderStalled" &&
      "The model does not explain the stall. A shorter election timeout would let more stalls depose the leader.",
  ];
  return { preVote, conclusion: compact(sentences).join(" ") };
}

const describeDeposal = ({ deposal, logs }: Diagnosis) =>
  deposal &&
  `The higher term of ${logs.nameOf(deposal.by)} deposed ${logs.nameOf(deposal.leader)}${formatAtTime(deposal.timeMs, logs)}. PreVote prevents such a step-down, but the outage may have had another cause.`;

const needsQuorum = "PreVote does not help until a quorum is back, since no leader can be elected.";
const needsElection =
  "PreVote does not prevent this: a leader that is gone or unheard must be replaced.";

const effectsOfPreVote: Record<OutageCause["kind"], string> = {
  fatalError: "PreVote does not help against a fatal error.",
  quorumDown: needsQuorum,
  quorumUnreachable: needsQuorum,
  peersUnreachable:
    "PreVote does not mend a connection. It only keeps a member that was cut off from deposing a leader when it returns.",
  transfer: "PreVote does not help here: a leadership transfer skips the pre-vote.",
  higherTerm:
    "PreVote addresses this kind of cause, since a member that cannot win keeps its term.",
  leaderDown: needsElection,
  leaderStalled: needsElection,
  leaderLostQuorum: needsElection,
  leaderSilent:
    "PreVote does not prevent this if the leader failed. It helps only if a quorum still heard the leader.",
  unknown:
    "Whether PreVote helps is unknown: it does if a member with a higher term deposed the leader.",
};

/** Says whether PreVote addresses the analyzed outage's kind of cause in general. */
export function adviseOnPreVote(analysis: Diagnosis): string {
  const { members, deposal, outages, analyzed } = analysis;
  const { kind } = outages[analyzed!]!.cause;
  const isOn = members.every(({ preVote }) => preVote);
  const effect = describeDeposal(analysis) ?? effectsOfPreVote[kind];
  return compact([
    !(isOn && kind === "unknown") && `${effect} This was not checked by the model.`,
    isOn ? "The logs show that PreVote is on." : describePartialPreVote(members),
    !isOn && (deposal !== null || kind === "higherTerm") && adviseOnFlag(members),
  ]).join(" ");
}

/** Words the advice that follows from the logs alone. */
export function describeAdvice(advice: Advice, logs: LogAnalysis): string {
  const names = "members" in advice && logs.formatNames(advice.members);
  const quorum = "size" in advice && `a quorum is ${quorumSize(advice.size)} of ${advice.size}`;
  switch (advice.kind) {
    case "diverged": {
      const only = logs.history.absent.length === 0 && logs.groups.length === 2 ? "only " : "";
      return `First save the data directories: the histories have diverged, and ${only}${names} kept the old one.`;
    }
    case "brokenLink":
      return `${advice.error.advice}.`;
    case "rejections":
      return `${logs.nameOf(advice.member)} keeps rejecting connections, which may come from its peers. If so, ${advice.error.clause}. ${advice.error.advice}.`;
    case "alsoDown":
      return `Bring back ${names}.`;
    case "tooLittleData":
      return `Too few members have their data and can start: ${quorum}. Save the data directories before any repair.`;
    case "noContact":
      return `Reconnect the members that run: they do not hear each other, and ${quorum}.`;
    case "down":
      return `Bring back ${names}, or reconnect the members that run: ${quorum}.`;
    case "unheard":
      return `Bring back or reconnect ${names}, from which ${logs.formatNames(advice.running)} got no answer: ${quorum}.`;
    case "gone": {
      const { members, needed, mayRun } = advice;
      let who = `${needed < members.length ? `${needed} of ` : ""}${names}, with their data`;
      if (needed === 1) who = `${members.map(logs.nameOf).sort().join(" or ")}, with its data`;
      return `Bring back ${who}${mayRun ? ", or mend the network" : ""}: ${quorum}.`;
    }
  }
}
