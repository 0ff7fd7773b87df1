/**
 * Words what the model says about PreVote, and about the other changes that help.
 *
 * The *conclusion* says all of it, and goes into the JSON. The *finding* is the part that is worth an
 * operator's attention, and goes on the screen. For example, after a leader was killed:
 *
 *     conclusion  PreVote would not have helped: … On average, such an outage is shorter with …
 *     finding     On average, such an outage is shorter with …
 */

import type { Diagnosis, ModelResults } from "#checker/incident/diagnosis/incident.ts";
import type { Outage } from "#checker/incident/diagnosis/outages.ts";
import type { PreVoteEffect } from "#checker/incident/diagnosis/prevote-effect.ts";
import {
  countRunning,
  findFastest,
  isFix,
  type Row,
} from "#checker/incident/diagnosis/remedy-checks.ts";
import type { MemberSettings } from "#checker/incident/diagnosis/settings.ts";
import type { IncidentImprovement } from "#checker/reports/incident.ts";
import { risks } from "./remedy-table.ts";
import { adviseOnFlag, adviseOnPreVote, describePartialPreVote } from "./settings.ts";

type Conclusion = Pick<IncidentImprovement, "preVote" | "conclusion" | "finding">;

/** Whether PreVote would have helped, as the JSON's verdict and as sentences. */
interface PreVoteAnswer {
  readonly verdict: IncidentImprovement["preVote"];
  readonly text: string;
}

/** With these effects, PreVote is worth mentioning whatever the cause was. */
const helpfulEffects: readonly PreVoteEffect[] = ["fixes", "prevents", "shortens", "unconfirmed"];

export function drawConclusion(
  model: ModelResults,
  outage: Outage,
  { members, deposal }: Diagnosis,
): Conclusion {
  const { verdict, text } = describeEffect(model, outage, members);
  const alternatives = describeAlternatives(model.rows, verdict === "helps");
  const conclusion = [text, ...alternatives].join(" ");

  // Nobody asks about PreVote unless a higher term was involved, or it helps. And if a higher term is
  // the cause, the Fix has already recommended it.
  const isHigherTerm = outage.cause.kind === "higherTerm";
  const isRelevant = isHigherTerm || deposal !== null || helpfulEffects.includes(model.effect);
  const isInFix = isHigherTerm && verdict === "helps";
  const news = isRelevant && !isInFix ? [text, ...alternatives] : alternatives;
  if (news.length === 0) return { preVote: verdict, conclusion };
  return { preVote: verdict, conclusion, finding: news.join(" ") };
}

function describeEffect(
  model: ModelResults,
  outage: Outage,
  members: readonly MemberSettings[],
): PreVoteAnswer {
  // The elections that follow the return of a quorum are not checked.
  const untilQuorum = " before a quorum was back";
  const unprevented = "PreVote would not have prevented this outage";
  switch (model.effect) {
    case "fixes":
      return { verdict: "helps", text: adviseOnPreVote(members) };
    case "prevents":
      return {
        verdict: "helps",
        text: `PreVote prevents such an outage. ${adviseOnFlag(members)}`,
      };
    case "shortens":
      return { verdict: "doesNotPrevent", text: `${unprevented}, but it shortens the recovery.` };
    case "mayShorten":
      return {
        verdict: "doesNotPrevent",
        text: `${unprevented}. Its effect on the recovery is unknown.`,
      };
    case "alreadyOn":
      return describeEnabled(model, outage, members);
    case "noQuorum": {
      const size = model.scenario.cluster!.length;
      const absent = `${size - countRunning(model.scenario)} of ${size} members are down or cut off`;
      return deny(`no leader can be elected while ${absent}`, untilQuorum);
    }
    case "noContact":
      return deny("the members were not in contact", untilQuorum);
    case "transfer":
      return deny("a leadership transfer skips the pre-vote");
    case "oneElection":
      return deny("the cluster needed an election, and the first one succeeded");
    case "livelocks":
      return deny("with it, a stable leader may never be elected");
    case "needless":
      return deny("with or without it, the cluster needs an election, and always recovers");
    case "unconfirmed": {
      const text = "PreVote helps here, but has not passed every harder check.";
      const isInFix = outage.cause.kind === "higherTerm";
      return { verdict: "unknown", text: isInFix ? text : `${text} ${adviseOnFlag(members)}` };
    }
    case "undecided":
      return doubt("the checks leave it open");
    case "unknownState":
      return doubt("the logs do not show the state at the start of the outage");
    case "contradicted":
      return doubt("the outage lasted longer than the model allows without further faults");
  }
}

const deny = (reason: string, when = ""): PreVoteAnswer => ({
  verdict: "doesNotHelp",
  text: `PreVote would not have helped${when}: ${reason}.`,
});

const doubt = (reason: string): PreVoteAnswer => ({
  verdict: "unknown",
  text: `Whether PreVote helps is unknown: ${reason}.`,
});

/** Answers for a model that has PreVote. The member that raised the term may still have lacked it. */
function describeEnabled(
  { isPreVoteGuessed }: ModelResults,
  { cause }: Outage,
  members: readonly MemberSettings[],
): PreVoteAnswer {
  if (isPreVoteGuessed) return doubt("the logs do not show whether it is on");
  const state = describePartialPreVote(members) ?? "PreVote is already on.";
  const suspects = members.filter(({ id, preVote }) => !preVote && cause.members.includes(id));
  if (cause.kind !== "higherTerm" || suspects.length === 0)
    return { verdict: "alreadyOn", text: state };
  const advice = adviseOnFlag(suspects, "any member that lacks it");
  return { verdict: "unknown", text: `${state} ${advice}` };
}

/** Names the other fixes. If there is no fix at all, it names the remedy that recovers fastest. */
function describeAlternatives(rows: readonly Row[], doesPreVoteHelp: boolean): string[] {
  const fixes = rows.filter((row) => row.id !== "prevote" && isFix(row));
  if (doesPreVoteHelp) return fixes.map((row) => `Another fix is ${describeChange(row)}.`);
  if (fixes.length > 0) return fixes.map((row) => `A fix is ${describeChange(row)}.`);
  const fastest = findFastest(rows);
  return fastest ? [`On average, such an outage is shorter with ${describeChange(fastest)}.`] : [];
}

function describeChange({ id, needs }: Row): string {
  const risk = risks[id];
  return risk === undefined ? needs.join(" ") : `${needs.join(" ")}, but ${risk}`;
}
