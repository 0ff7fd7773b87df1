/** Words the causes with which the screen and the report begin, and the conclusion of the model. */

import { compact, isEqual, isSubsetWith, lowerFirst } from "es-toolkit";

import {
  countRunning,
  findFastest,
  isFix,
  type Improvement,
  type PreVoteEffect,
} from "#checker/incident/diagnosis/improvement.ts";
import type { Diagnosis } from "#checker/incident/diagnosis/incident.ts";
import type { IncidentImprovement, IncidentReport, RemedyId } from "#checker/reports/incident.ts";
import type { LogStatement } from "#traces/logs/findings.ts";
import { adviseOnFlag, describePartialPreVote } from "./settings.ts";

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
  const others = failures.filter(
    ({ evidence }) =>
      cause.kind !== "fatalError" || !isSubsetWith(cause.evidence, evidence, isEqual),
  );
  const loops = events.filter(({ loop, member }) => loop && member === cause.members.join());
  const cannotWin = loops.some(
    (own) => own.rules.includes("timerReset") && own.member !== nextLeader,
  );
  const effect = `It ${cannotWin ? "could not win an election, but " : ""}kept the others from leading.`;
  const hasEffect = cause.kind === "higherTerm" && loops.length > 0;
  const parts = [others.length > 0 && "Of the outage:", cause.message, hasEffect && effect];
  return [...others, { ...cause, message: compact(parts).join(" ") }];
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
  const isAdvised = analysis.outages[analysis.analyzed!]!.cause.kind === "higherTerm";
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
  const { kind } = analysis.outages[analysis.analyzed!]!.cause;
  const mayBeDisruption = kind === "higherTerm" || analysis.deposal !== null;
  const bearsOnCause = mayBeDisruption || helpfulEffects.includes(model.effect);
  const isInFix = kind === "higherTerm" && preVote === "helps";
  const finding = compact([bearsOnCause && !isInFix && effect, ...others]).join(" ");
  return { preVote, conclusion: [effect, ...others].join(" "), ...(finding && { finding }) };
}

const helpfulEffects: readonly PreVoteEffect[] = ["fixes", "prevents", "shortens", "unconfirmed"];
