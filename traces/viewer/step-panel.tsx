/** The side panel's tabs for the details of a step and for the summary of a trace. */

import type { Trace } from "../schema/documents.ts";
import { times } from "../timeline/narrate.ts";
import type { Fields } from "../logs/history/raft-events.ts";
import type { Arrow, Story, StoryMoment } from "../timeline/timeline.ts";
import { describeModel } from "../timeline/build.ts";
import { download } from "./export-buttons.tsx";
import { visible } from "./page-data.ts";
import { Facts, Tool, numberOf, stepAddress } from "./shell.tsx";
import { Legend, SignIcon, TermChip, signKinds, wordOf } from "./icons.tsx";
import { PlaceText } from "./timeline.tsx";
import { Topology } from "./topology.tsx";

interface StepProps {
  readonly timeline: Story;
  /** The first and last step that are shown. */
  readonly at: number;
  readonly to: number;
}

/** The maximum number of steps described at once. "Every step" gives access to the rest. */
const maxDescribedSteps = 40;

export function StepPanel({ timeline, at, to }: StepProps) {
  const moments = timeline.moments.slice(at, to + 1);
  const [first, last] = [moments[0], moments.at(-1)];
  if (first === undefined || last === undefined) return <InitialState timeline={timeline} />;
  const { tick, atMs } = first;
  const when =
    timeline.tickMs === null || atMs === null
      ? ""
      : ` tick ${tick} (${(atMs / 1000).toFixed(1)} s)`;
  return (
    <div class="step-panel">
      <h2>
        {at === to ? `Step ${numberOf(at)}` : `Steps ${numberOf(at)} to ${numberOf(to)}`}
        <span class="of">{when}</span>
      </h2>
      {moments.slice(0, maxDescribedSteps).map((moment) => (
        <StepDescription key={moment.at} moment={moment} />
      ))}
      {moments.length > maxDescribedSteps ? (
        <p>{`… and ${moments.length - maxDescribedSteps} more steps.`}</p>
      ) : null}
      <Messages timeline={timeline} first={at} last={Math.min(to, at + maxDescribedSteps - 1)} />
      <h3>Resulting state</h3>
      <StateTable timeline={timeline} before={first.before} after={last.after} />
      <Topology title="Network" members={last.after} />
    </div>
  );
}

/** Shows the description of a step and its log lines, with their original timestamps. */
function StepDescription({ moment: { says, lines } }: { readonly moment: StoryMoment }) {
  return (
    <>
      <p class="description">{visible(says)}</p>
      {lines.length === 0 ? null : (
        <div class="log-lines">
          {lines.map(({ text, place }, at) => (
            <p key={at}>
              <span class="place">{place?.stamp}</span> <PlaceText place={place} />{" "}
              <code>{visible(text)}</code>
            </p>
          ))}
        </div>
      )}
    </>
  );
}

const outcomeLabels: Readonly<Record<Arrow["fate"], string>> = {
  delivered: "delivered in",
  ignored: "ignored in",
  lost: "lost in",
  gone: "dropped because the receiver or the link is down",
  underWay: "still in flight at the end",
};

/** Lists the messages that are sent or received in an inclusive range of steps. */
function Messages({
  timeline,
  first,
  last,
}: {
  readonly timeline: Story;
  readonly first: number;
  readonly last: number;
}) {
  const isInRange = (step: number | null): boolean =>
    step !== null && first <= step && step <= last;
  const arrows = timeline.arrows.filter(
    ({ sentAt, endsAt }) => isInRange(sentAt) || isInRange(endsAt),
  );
  if (arrows.length === 0) return null;
  return (
    <details open={first === last}>
      <summary>{times(arrows.length, "message")}</summary>
      <ul class="messages">
        {arrows.map((arrow, i) => {
          const { from, to, type, term, reject, endsAt, fate } = arrow;
          return (
            <li key={i}>
              {visible(
                `${from} → ${to}: ${type}${term === 0 ? "" : ` of term ${term}`}${reject ? " (rejection)" : ""}, `,
              )}
              <SendTime {...arrow} />
              {`, ${outcomeLabels[fate]} `}
              {endsAt === null || fate === "gone" ? null : <StepLink at={endsAt} />}
            </li>
          );
        })}
      </ul>
    </details>
  );
}

function SendTime({ sentAt, endsAt, isSendInferred }: Arrow) {
  if (sentAt < 0) return <>in flight in the initial state</>;
  if (isSendInferred && sentAt === endsAt) return <>send time not logged</>;
  return (
    <>
      sent in <StepLink at={sentAt} />
      {isSendInferred && " (inferred)"}
    </>
  );
}

const StepLink = ({ at }: { readonly at: number }) => (
  <a href={stepAddress(at)}>{`step ${numberOf(at)}`}</a>
);

type FieldFormatter = (fields: Fields, timeline: Story) => string;

const mainFields: Readonly<Record<string, FieldFormatter>> = {
  role: ({ role = "?", up, cut }) =>
    up === false ? "down" : `${role}${cut === true ? ", partitioned" : ""}`,
  term: ({ term }) => formatValue(term),
  leader: ({ lead }) => formatValue(lead),
  vote: ({ vote }) => formatValue(vote),
  "election timer": ({ electionElapsed, timeout, timeoutOpen, role }) =>
    electionElapsed === undefined || role === "leader"
      ? "–"
      : `${electionElapsed} of ${timeoutOpen === true ? "≥ " : ""}${timeout}`,
  lease: formatLease,
  "last entry": ({ logTerm, index }) => (index === undefined ? "?" : `${index} (term ${logTerm})`),
  commit: ({ commit }) => formatValue(commit),
  "queued messages": ({ inbox }) => formatValue(inbox),
};

function formatLease(
  { lead, electionElapsed, role }: Fields,
  { hasLeases, electionTick }: Story,
): string {
  if (electionElapsed === undefined || electionTick === null) return "?";
  if (!hasLeases || lead == null || role === "leader") return "none";
  const left = electionTick - electionElapsed;
  return left > 0 ? `${times(left, "tick")} left` : "expired";
}

function formatValue(value: unknown): string {
  if (value === undefined) return "?";
  if (value === null) return "none";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

type StateProps = Pick<StoryMoment, "before" | "after"> & { readonly timeline: Story };

/** Shows every member's state, highlighting changed fields with their previous values. */
function StateTable({ timeline, before, after }: StateProps) {
  const isKnown = ([, format]: readonly [string, FieldFormatter]): boolean =>
    timeline.members.some(({ name }) => !/^[?–]$/.test(format(after.get(name) ?? {}, timeline)));
  const [first = {}] = after.values();
  const all = Object.keys(first).map((field): readonly [string, FieldFormatter] => [
    field,
    (fields) => formatValue(fields[field as keyof Fields]),
  ]);
  return (
    <>
      <Rows {...{ timeline, before, after }} rows={Object.entries(mainFields).filter(isKnown)} />
      {timeline.tickMs === null ? null : (
        <details>
          <summary>All fields</summary>
          <Rows {...{ timeline, before, after }} rows={all} />
        </details>
      )}
    </>
  );
}

type RowsProps = StateProps & { readonly rows: readonly (readonly [string, FieldFormatter])[] };

function Rows({ timeline, before, after, rows }: RowsProps) {
  return (
    <div class="table-scroll" tabIndex={0} role="region" aria-label="State of each member">
      <table class="state">
        <thead>
          <tr>
            <td />
            {timeline.members.map(({ name }) => (
              <th key={name} scope="col">
                {visible(name)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([name, format]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              {timeline.members.map((member) => {
                const state = after.get(member.name) ?? {};
                const [oldValue, newValue] = [
                  format(before.get(member.name) ?? {}, timeline),
                  format(state, timeline),
                ];
                const shown = name === "term" ? <TermChip term={state.term} /> : visible(newValue);
                if (oldValue === newValue) return <td key={member.name}>{shown}</td>;
                return (
                  <td key={member.name} class="changed">
                    <del>{visible(oldValue)}</del> <ins>{shown}</ins>
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Summarizes a trace: its events, initial state, model configuration and replay command. */
export function TracePanel({
  trace,
  timeline,
  jsonPath,
}: ReplayProps & { readonly timeline: Story }) {
  return (
    <>
      <h2>Events</h2>
      <Cycle timeline={timeline} />
      <Events timeline={timeline} />
      <InitialState timeline={timeline} />
      <h3>Model</h3>
      <Facts facts={describeModel(trace)} />
      <Replay {...{ trace, jsonPath }} />
      <Legend />
    </>
  );
}

function InitialState({ timeline }: { readonly timeline: Story }) {
  return (
    <>
      <Topology title="Initial network" members={timeline.initial} />
      <h3>Initial state</h3>
      <StateTable timeline={timeline} before={timeline.initial} after={timeline.initial} />
    </>
  );
}

interface ReplayProps {
  readonly trace: Trace;
  /** Where the trace was saved. If undefined, the command refers to the downloaded file. */
  readonly jsonPath: string | undefined;
}

/** Shows the command that replays the trace, and offers the trace for download. */
function Replay({ trace, jsonPath }: ReplayProps) {
  const fileName = `${trace.variant}.${trace.property}.trace.json`.replaceAll(/^\W|[^\w.+-]/g, "_");
  const path = jsonPath ?? fileName;
  const argument = /^[\w./+-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
  const save = (): void =>
    download(fileName, new Blob([JSON.stringify(trace)], { type: "application/json" }));
  return (
    <>
      <h3>Replay</h3>
      <Tool onClick={save}>Download JSON</Tool>
      <code class="command">{visible(`quorate replay ${argument}`)}</code>
    </>
  );
}

function Cycle({ timeline: { loop } }: { readonly timeline: Story }) {
  if (loop === null) return null;
  return (
    <p>
      {`The cycle of ${loop.lap} steps begins at `}
      <StepLink at={loop.from} />
      {". It can repeat forever; two iterations are shown."}
    </p>
  );
}

/** Counts each kind of event and links to its first occurrence. */
function Events({ timeline }: { readonly timeline: Story }) {
  if (timeline.moments.every(({ facts }) => facts.length === 0))
    return <p>No election or fault occurs in this trace.</p>;
  return (
    <ul class="events">
      {signKinds.map((kind) => {
        const occurrences = timeline.moments.filter(({ facts }) =>
          facts.some((fact) => fact.kind === kind),
        );
        const [first] = occurrences;
        return first === undefined ? null : (
          <li key={kind}>
            <SignIcon kind={kind} /> {`${occurrences.length} × ${wordOf(kind)}, first in `}
            <StepLink at={first.at} />
          </li>
        );
      })}
    </ul>
  );
}
