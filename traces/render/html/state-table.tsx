/**
 * Renders every member's state after the selected steps, with a column for each member. A value that
 * those steps changed is highlighted, below its previous value.
 */

import { difference, lowerCase, uniq } from "es-toolkit";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import { describeUnsynced } from "#traces/render/disk.ts";
import { isLearner } from "#traces/render/member-state.ts";
import { getStatesAfter, type ExecutionTimeline } from "#traces/render/timeline.ts";
import { formatTimeout, readTimers, type MemberTimers } from "#traces/render/timers.ts";
import {
  fieldLabels,
  formatOwnState,
  formatValue,
  formatWrittenValues,
  roleNames,
  spellOutValue,
} from "#traces/render/values.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { TermBadge } from "./icons.tsx";
import { Prose } from "./page-helpers.tsx";

export interface SelectedSteps {
  readonly timeline: ExecutionTimeline;
  readonly firstStep: number;
  readonly lastStep: number;
}

type FieldFormatter = (
  state: PartialMemberState,
  timers: MemberTimers | null,
  member: string,
) => string;

type LabeledField = readonly [label: string, format: FieldFormatter];

/** What a cell shows for a field that the state lacks, and for one that does not apply to the member. */
const [unknown, notApplicable] = ["?", "–"];

export function MemberStates(props: SelectedSteps) {
  const { timeline, lastStep } = props;
  const states = getStatesAfter(timeline, lastStep);
  const knownFields = Object.entries(mainFields).filter(([, format]) =>
    formatCells(timeline, format, lastStep).some(
      (text) => ![unknown, notApplicable].includes(text),
    ),
  );
  const otherFields = listOtherFields([...states.values()]);
  return (
    <>
      <StateTable {...props} fields={knownFields} />
      <AdapterNotes states={[...states]} />
      {otherFields.length > 0 && (
        <details>
          <summary>Other fields</summary>
          <StateTable {...props} fields={otherFields} />
        </details>
      )}
    </>
  );
}

const mainFields: Readonly<Record<string, FieldFormatter>> = {
  role: (state, _, member) => {
    if (state.up === false) return "down";
    if (state.role === undefined) return unknown;
    const role = isLearner(member, state) ? "learner" : roleNames[state.role];
    return state.isolated ? `${role}, partitioned` : role;
  },
  term: ({ term }) => formatField(term),
  leader: ({ lead }) => formatField(lead),
  vote: ({ vote }) => formatField(vote),
  "votes won": ({ role, votes = [] }) => {
    if (role !== "candidate" && role !== "preCandidate") return notApplicable;
    const voters = votes.filter(({ granted }) => granted).map(({ from }) => from);
    return voters.join(", ") || notApplicable;
  },
  "election timer": (_, timers) =>
    timers?.timeout ? `${timers.elapsed} of ${formatTimeout(timers.timeout)}` : notApplicable,
  lease: (_, timers) => {
    if (timers?.lease == null) return notApplicable;
    return timers.lease > 0 ? `${formatCountWithNoun(timers.lease, "tick")} left` : "expired";
  },
  "commit index": ({ commit }) => formatField(commit),
  applied: ({ reported }) => (reported ? formatWrittenValues(reported.writes) || "none" : unknown),
  "not on disk": (state) => describeUnsynced(state) ?? notApplicable,
  "queued messages": ({ inbox }) => formatField(inbox),
  "broken links": ({ broken = [] }) =>
    broken.map(({ to, oneWay }) => `${oneWay ? "→" : "↔"} ${to}`).join(", ") || notApplicable,
};

/** The page already shows these in the main table, the table of logs or the adapter's notes. */
const fieldsShownElsewhere = [
  ...["up", "role", "isolated", "term", "lead", "vote", "commit", "inbox", "broken", "disk"],
  ...["log", "undrawn", "reported"],
];

/** Lists the remaining fields of the model, such as a leader's progress, which a module's author may need. */
function listOtherFields(states: readonly PartialMemberState[]): LabeledField[] {
  const names = difference(uniq(states.flatMap(Object.keys)), fieldsShownElsewhere);
  return (names as (keyof PartialMemberState)[]).map((name) => [
    fieldLabels[name] ?? lowerCase(name),
    (state) => {
      if (state[name] === undefined) return notApplicable;
      return name === "own" ? spellOutValue(formatOwnState(state)) : formatField(state[name]);
    },
  ]);
}

function formatField(value: unknown): string {
  if (value === undefined) return unknown;
  if (typeof value === "boolean") return value ? "yes" : "no";
  if (Array.isArray(value)) return value.map(formatField).join("; ") || "none";
  return typeof value === "object" ? spellOutValue(formatValue(value)) : formatValue(value);
}

/** Formats a field of each member after the step with this index. */
const formatCells = (
  timeline: ExecutionTimeline,
  format: FieldFormatter,
  index: number,
): string[] =>
  timeline.members.map(({ name }) => {
    const state = getStatesAfter(timeline, index).get(name) ?? {};
    return format(state, readTimers(timeline, index, name), name);
  });

function StateTable({ fields, ...steps }: SelectedSteps & { readonly fields: LabeledField[] }) {
  return (
    <div class="table-scroll" tabIndex={0} role="group" aria-label="State of each member">
      <table class="state">
        <thead>
          <tr>
            <td />
            {steps.timeline.members.map(({ name }) => (
              <th key={name} scope="col">
                <Prose text={name} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {fields.map((field) => (
            <tr key={field[0]}>
              <th scope="row">{field[0]}</th>
              {renderCells(field, steps)}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function renderCells(
  [label, format]: LabeledField,
  { timeline, firstStep, lastStep }: SelectedSteps,
) {
  const states = [...getStatesAfter(timeline, lastStep).values()];
  const oldTexts = formatCells(timeline, format, firstStep - 1);
  return formatCells(timeline, format, lastStep).map((text, i) => {
    const content =
      label === "term" ? <TermBadge term={states[i]?.term} text={text} /> : <Prose text={text} />;
    if (oldTexts[i] === text) return <td key={i}>{content}</td>;
    return (
      <td key={i} class="changed">
        <del>
          <Prose text={oldTexts[i]!} />
        </del>{" "}
        <ins>{content}</ins>
      </td>
    );
  });
}

/** Lists an adapter's free text below the table, because a column on a phone is narrower than a word. */
function AdapterNotes({ states }: { readonly states: [string, PartialMemberState][] }) {
  const notes = states.flatMap(([name, { reported }]) => [
    { label: `${name}'s pending jobs`, text: reported?.jobs.join("; ") },
    { label: `${name}'s note`, text: reported?.note },
  ]);
  return notes.map(
    ({ label, text }) =>
      text && (
        <p key={label} class="adapter-note">
          <span class="muted">{`${label}: `}</span>
          <Prose text={text} />
        </p>
      ),
  );
}
