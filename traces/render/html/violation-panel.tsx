/**
 * Renders the red box that explains a violation. Each fact links to the step that made it true:
 *
 *     ElectionSafety
 *     Step 4     n2 leads term 1.
 *     Step 14    n3 leads term 1.
 *
 * For a cluster that is stuck, the box has the final state of each member, and the faults that led there.
 */

import { intersection, upperFirst } from "es-toolkit";

import { formatList } from "#traces/util/format.ts";
import { computeMembership } from "#traces/render/member-state.ts";
import {
  nameStep,
  type DatedInvolvedMember,
  type ExplainedViolation,
  type MemberStatesByName,
  type StepStatement,
} from "#traces/render/timeline.ts";
import { formatVoters, labelNumericName } from "#traces/render/values.ts";
import { EventIcon } from "./icons.tsx";
import { Prose, formatStepUrlHash } from "./page-helpers.tsx";

/** Lists the facts that make up a violation, each with a link to its step. A leader comes with its votes. */
export function ViolationPanel(violation: ExplainedViolation) {
  const { property, involvedMembers, conclusion, causes } = violation;
  // The header already has the conclusion, and a diagnosis needs the room.
  const isDiagnosis = causes !== undefined && involvedMembers.length > 0;
  const [first = [], second = []] = involvedMembers.map(({ election }) => election?.voters);
  const shared = intersection(first, second);
  return (
    <section class="involved-members" tabIndex={0} aria-label={`Violation of ${property}`}>
      <b>
        <EventIcon kind="violated" /> {property}
      </b>
      <dl class="definitions">
        {involvedMembers.map((involved) => (
          <>
            <StepLink step={involved.step} />
            <dd>
              <Prose text={`${labelNumericName(involved.member)} ${involved.text}.`} />
              <Votes {...involved} shared={shared} />
            </dd>
          </>
        ))}
        {conclusion && !isDiagnosis && <Statement {...conclusion} />}
      </dl>
      {causes && <Causes causes={causes} />}
    </section>
  );
}

/** A run that could not be shrunk has hundreds of faults. */
const maxCauses = 12;

function Causes({ causes }: { readonly causes: readonly StepStatement[] }) {
  if (causes.length === 0) return <p>No fault came before this.</p>;
  const count = causes.length > maxCauses ? ` (the last ${maxCauses} of ${causes.length})` : "";
  return (
    <>
      <b>{`Faults that led there${count}`}</b>
      <dl class="definitions causes">
        {causes.slice(-maxCauses).map((cause) => (
          <Statement {...cause} />
        ))}
      </dl>
    </>
  );
}

const Statement = ({ step, text }: StepStatement) => (
  <>
    <StepLink step={step} />
    <dd>
      <Prose text={text} />
    </dd>
  </>
);

const StepLink = ({ step }: Pick<StepStatement, "step">) => (
  <dt>
    {step ? <a href={formatStepUrlHash(step.index)}>{upperFirst(nameStep(step))}</a> : "Earlier"}
  </dt>
);

/** `shared` are the members that voted for both of two leaders. */
function Votes({
  election,
  step,
  state,
  shared,
}: DatedInvolvedMember & { readonly shared: readonly string[] }) {
  if (election === undefined) return null;
  const { voters, among } = election;
  // An initial state has lost the votes of the members that have left the term. Real code shows only
  // those that its members have recorded.
  const knowsAll = step !== undefined && state.reported === undefined;
  if (voters.length === 0 && !knowsAll) return null;
  return (
    <div class="votes">
      {voters.length === 0 ? "No other member voted for it" : knowsAll ? "Votes:" : "Known votes:"}
      {voters.map((name) => (
        <span key={name} class={shared.includes(name) ? "vote twice" : "vote"}>
          <Prose text={shared.includes(name) ? `${name}, for both` : name} />
        </span>
      ))}
      {among && <Prose text={` of the voters ${among}`} />}
    </div>
  );
}

/** Shows each view of a membership that can change, with the members that hold it. */
export function MembershipViews({ states }: { readonly states: MemberStatesByName }) {
  const views = [...states].flatMap(([name, state]) => {
    const membership = computeMembership(state);
    if (membership === undefined) return [];
    const { learners } = membership;
    const suffix = learners.length > 0 ? `; learners ${learners.join(", ")}` : "";
    return { name, text: `voters ${formatVoters(membership)}${suffix}` };
  });
  if (views.length === 0) return null;
  const groups = Map.groupBy(views, ({ text }) => text);
  return (
    <dl class="definitions views">
      {[...groups].map(([text, group]) => {
        const names = groups.size === 1 ? "All" : formatList(group.map(({ name }) => name));
        return (
          <>
            <dt>
              <Prose text={`${names} ${group.length === 1 ? "sees" : "see"}`} />
            </dt>
            <dd>
              <Prose text={text} />
            </dd>
          </>
        );
      })}
    </dl>
  );
}
