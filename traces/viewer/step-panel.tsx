/** The side panel's tabs for the details of a step and for the summary of a trace. */

import type { Trace } from "../formats/document.ts";
import { times } from "../trace/narrate.ts";
import type { Fields } from "../history/life.ts";
import type { Arrow, Story, StoryMoment } from "../trace/story.ts";
import { describeModel } from "../trace/tell.ts";
import { download } from "./keep.tsx";
import { visible } from "./page-data.ts";
import { Facts, Tool, numberOf, stepAddress } from "./shell.tsx";
import { Legend, SignIcon, TermChip, signKinds, wordOf } from "./signs.tsx";
import { PlaceText } from "./timeline.tsx";
import { Topology } from "./topology.tsx";

interface StepProps {
  readonly story: Story;
  /** The first and last step that are shown. */
  readonly at: number;
  readonly to: number;
}

/** The maximum number of steps described at once. "Every step" gives access to the rest. */
const toldMax = 40;

export function StepPanel({ story, at, to }: StepProps) {
  const moments = story.moments.slice(at, to + 1);
  const [first, last] = [moments[0], moments.at(-1)];
  if (first === undefined || last === undefined) return <InitialState story={story} />;
  const { tick, atMs } = first;
  const when = story.tickMs === null || atMs === null ? "" : ` tick ${tick} (${(atMs / 1000).toFixed(1)} s)`;
  return (
    <div class="step-panel">
      <h2>
        {at === to ? `Step ${numberOf(at)}` : `Steps ${numberOf(at)} to ${numberOf(to)}`}
        <span class="of">{when}</span>
      </h2>
      {moments.slice(0, toldMax).map((moment) => (
        <Told key={moment.at} moment={moment} />
      ))}
      {moments.length > toldMax ? <p>{`… and ${moments.length - toldMax} more steps.`}</p> : null}
      <Messages story={story} first={at} last={Math.min(to, at + toldMax - 1)} />
      <h3>Resulting state</h3>
      <StateTable story={story} before={first.before} after={last.after} />
      <Topology title="Network" members={last.after} />
    </div>
  );
}

/** Shows the description of a step and its log lines, with their original timestamps. */
function Told({ moment: { says, lines } }: { readonly moment: StoryMoment }) {
  return (
    <>
      <p class="description">{visible(says)}</p>
      {lines.length === 0 ? null : (
        <div class="log-lines">
          {lines.map(({ text, place }, at) => (
            <p key={at}>
              <span class="place">{place?.stamp}</span> <PlaceText place={place} /> <code>{visible(text)}</code>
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
function Messages({ story, first, last }: { readonly story: Story; readonly first: number; readonly last: number }) {
  const isInRange = (step: number | null): boolean => step !== null && first <= step && step <= last;
  const arrows = story.arrows.filter(({ sentAt, endsAt }) => isInRange(sentAt) || isInRange(endsAt));
  if (arrows.length === 0) return null;
  return (
    <details open={first === last}>
      <summary>{times(arrows.length, "message")}</summary>
      <ul class="messages">
        {arrows.map((arrow, i) => {
          const { from, to, type, term, reject, endsAt, fate } = arrow;
          return (
            <li key={i}>
              {visible(`${from} → ${to}: ${type}${term === 0 ? "" : ` of term ${term}`}${reject ? " (rejection)" : ""}, `)}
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

type Shown = (fields: Fields, story: Story) => string;

const main: Readonly<Record<string, Shown>> = {
  role: ({ role = "?", up, cut }) =>
    up === false ? "down" : `${role}${cut === true ? ", partitioned" : ""}`,
  term: ({ term }) => plain(term),
  leader: ({ lead }) => plain(lead),
  vote: ({ vote }) => plain(vote),
  "election timer": ({ electionElapsed, timeout, timeoutOpen, role }) =>
    electionElapsed === undefined || role === "leader"
      ? "–"
      : `${electionElapsed} of ${timeoutOpen === true ? "≥ " : ""}${timeout}`,
  lease: leaseText,
  "last entry": ({ logTerm, index }) => (index === undefined ? "?" : `${index} (term ${logTerm})`),
  commit: ({ commit }) => plain(commit),
  "queued messages": ({ inbox }) => plain(inbox),
};

function leaseText(
  { lead, electionElapsed, role }: Fields,
  { hasLeases, electionTick }: Story,
): string {
  if (electionElapsed === undefined || electionTick === null) return "?";
  if (!hasLeases || lead == null || role === "leader") return "none";
  const left = electionTick - electionElapsed;
  return left > 0 ? `${times(left, "tick")} left` : "expired";
}

function plain(value: unknown): string {
  if (value === undefined) return "?";
  if (value === null) return "none";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

type StateProps = Pick<StoryMoment, "before" | "after"> & { readonly story: Story };

/** Shows every member's state, highlighting changed fields with their previous values. */
function StateTable({ story, before, after }: StateProps) {
  const isKnown = ([, of]: readonly [string, Shown]): boolean =>
    story.members.some(({ name }) => !/^[?–]$/.test(of(after.get(name) ?? {}, story)));
  const [first = {}] = after.values();
  const all = Object.keys(first).map((field): readonly [string, Shown] => [
    field,
    (fields) => plain(fields[field as keyof Fields]),
  ]);
  return (
    <>
      <Rows {...{ story, before, after }} rows={Object.entries(main).filter(isKnown)} />
      {story.tickMs === null ? null : (
        <details>
          <summary>All fields</summary>
          <Rows {...{ story, before, after }} rows={all} />
        </details>
      )}
    </>
  );
}

type RowsProps = StateProps & { readonly rows: readonly (readonly [string, Shown])[] };

function Rows({ story, before, after, rows }: RowsProps) {
  return (
    <div class="table-scroll" tabIndex={0} role="region" aria-label="State of each member">
      <table class="state">
        <thead>
          <tr>
            <td />
            {story.members.map(({ name }) => (
              <th key={name} scope="col">
                {visible(name)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([name, of]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              {story.members.map((member) => {
                const is = after.get(member.name) ?? {};
                const [was, now] = [of(before.get(member.name) ?? {}, story), of(is, story)];
                const shown = name === "term" ? <TermChip term={is.term} /> : visible(now);
                if (was === now) return <td key={member.name}>{shown}</td>;
                return (
                  <td key={member.name} class="changed">
                    <del>{visible(was)}</del> <ins>{shown}</ins>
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
export function TracePanel({ trace, story, jsonPath }: ReplayProps & { readonly story: Story }) {
  return (
    <>
      <h2>Events</h2>
      <Cycle story={story} />
      <Events story={story} />
      <InitialState story={story} />
      <h3>Model</h3>
      <Facts facts={describeModel(trace)} />
      <Replay {...{ trace, jsonPath }} />
      <Legend />
    </>
  );
}

function InitialState({ story }: { readonly story: Story }) {
  return (
    <>
      <Topology title="Initial network" members={story.initial} />
      <h3>Initial state</h3>
      <StateTable story={story} before={story.initial} after={story.initial} />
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
  const save = (): void => download(fileName, new Blob([JSON.stringify(trace)], { type: "application/json" }));
  return (
    <>
      <h3>Replay</h3>
      <Tool onClick={save}>Download JSON</Tool>
      <code class="command">{visible(`quorate replay ${argument}`)}</code>
    </>
  );
}

function Cycle({ story: { loop } }: { readonly story: Story }) {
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
function Events({ story }: { readonly story: Story }) {
  if (story.moments.every(({ facts }) => facts.length === 0)) return <p>No election or fault occurs in this trace.</p>;
  return (
    <ul class="events">
      {signKinds.map((kind) => {
        const own = story.moments.filter(({ facts }) => facts.some((fact) => fact.kind === kind));
        const [first] = own;
        return first === undefined ? null : (
          <li key={kind}>
            <SignIcon kind={kind} /> {`${own.length} × ${wordOf(kind)}, first in `}
            <StepLink at={first.at} />
          </li>
        );
      })}
    </ul>
  );
}
