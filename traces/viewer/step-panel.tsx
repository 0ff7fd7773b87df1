/**
 * The details of a step: what happened, which messages were sent, each member's state; and what a trace is
 * about.
 */

import type { Trace } from "../formats/document.ts";
import { times } from "../trace/narrate.ts";
import type { Fields } from "../history/life.ts";
import type { Arrow, Story, StoryMoment } from "../trace/story.ts";
import { visible } from "./page-data.ts";
import { Facts, numberOf, stepAddress } from "./shell.tsx";
import { Legend, SignIcon, TermChip, signKinds, wordOf } from "./signs.tsx";
import { PlaceText } from "./timeline.tsx";

interface StepProps {
  readonly story: Story;
  /** The first and last step that are shown. */
  readonly at: number;
  readonly to: number;
}

/** Further steps have rows of their own. */
const toldMax = 40;

export function StepPanel({ story, at, to }: StepProps) {
  const moments = story.moments.slice(at, to + 1);
  const [first, last] = [moments[0], moments.at(-1)];
  if (first === undefined || last === undefined) return <p>Nothing happens here.</p>;
  const { tick, atMs } = first;
  const when = story.tickMs === null ? "" : ` tick ${tick} (${((atMs ?? 0) / 1000).toFixed(1)} s)`;
  return (
    <div class="step-panel">
      <h2>
        {at === to ? `Step ${numberOf(at)}` : `Steps ${numberOf(at)} to ${numberOf(to)}`}
        <span class="of">{when}</span>
      </h2>
      {moments.slice(0, toldMax).map((moment) => (
        <Told key={moment.at} moment={moment} />
      ))}
      {moments.length > toldMax ? <p>{`… and ${moments.length - toldMax} steps more.`}</p> : null}
      {at === to ? <Messages story={story} at={at} /> : null}
      <h3>State afterwards</h3>
      <StateTable story={story} before={first.before} after={last.after} />
    </div>
  );
}

/** What one member did, and the lines that show it. */
function Told({ moment: { says, lines } }: { readonly moment: StoryMoment }) {
  return (
    <>
      <p class="says">{visible(says)}</p>
      {lines.length === 0 ? null : (
        <div class="exact">
          {lines.map(({ text, place }, at) => (
            <p key={at} title={place?.stamp ?? ""}>
              <PlaceText place={place} /> <code>{visible(text)}</code>
            </p>
          ))}
        </div>
      )}
    </>
  );
}

const fates: Readonly<Record<Arrow["fate"], string>> = {
  delivered: "arrives in", ignored: "is ignored in", lost: "is lost in",
  gone: "goes nowhere, as its receiver or its link is down",
  underWay: "is under way at the end",
};

/** The messages that the step sends or receives. */
function Messages({ story, at }: { readonly story: Story; readonly at: number }) {
  const own = story.arrows.filter(({ sentAt, endsAt }) => sentAt === at || endsAt === at);
  if (own.length === 0) return null;
  return (
    <>
      <h3>Messages</h3>
      <ul class="messages">
        {own.map(({ from, to, type, term, reject, sentAt, endsAt, fate }, which) => (
          <li key={which}>
            {`${visible(from)} → ${visible(to)}: ${type}${term === 0 ? "" : ` of term ${term}`}`}
            {`${reject ? " (rejection)" : ""}, sent ${sentAt < 0 ? "before the start" : "in "}`}
            {sentAt < 0 ? null : <StepLink at={sentAt} />}
            {`, ${fates[fate]} `}
            {endsAt === null || fate === "gone" ? null : <StepLink at={endsAt} />}
          </li>
        ))}
      </ul>
    </>
  );
}

const StepLink = ({ at }: { readonly at: number }) => (
  <a href={stepAddress(at)}>{`step ${numberOf(at)}`}</a>
);

type Shown = (fields: Fields, story: Story) => string;

const main: Readonly<Record<string, Shown>> = {
  role: ({ role = "?", up, cut }) =>
    up === false ? "down" : `${role}${cut === true ? ", cut off" : ""}`,
  term: ({ term }) => plain(term),
  follows: ({ lead }) => plain(lead),
  vote: ({ vote }) => plain(vote),
  "election timer": ({ electionElapsed, timeout, timeoutOpen, role }) =>
    electionElapsed === undefined || role === "leader"
      ? "–"
      : `${electionElapsed} of ${timeoutOpen === true ? "≥ " : ""}${timeout}`,
  lease: leaseText,
  "last entry": ({ logTerm, index }) => (index === undefined ? "?" : `${index} (term ${logTerm})`),
  commit: ({ commit }) => plain(commit),
  "waiting messages": ({ inbox }) => plain(inbox),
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

/** Changes are marked, with the value before. */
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

/** What a trace shows, under which rules, and how to run it again. */
export function TracePanel({ trace, story }: { readonly trace: Trace; readonly story: Story }) {
  const { variant, scenario, scenarioSettings } = trace;
  const { electionTick, tickMs } = scenarioSettings;
  const network = trace.network.delay === "sync"
    ? "prompt: nobody ticks while a message is under way"
    : trace.network.delay === "async"
      ? "messages may take any time"
      : `a message arrives before its receiver has ticked more than ${trace.network.delay} times`;
  const facts = {
    variant,
    scenario,
    network: `${network}; ${trace.network.order === "fifo" ? "in order" : "in any order"}`,
    "election timeout": `${electionTick} ticks of ${tickMs} ms`,
    "losses, copies": `${trace.network.loss}, ${trace.network.dup}`,
  };
  return (
    <>
      <h2>What happens</h2>
      <Cycle story={story} />
      <Events story={story} />
      <h3>Under which rules</h3>
      <Facts facts={facts} />
      <Legend />
      <p>
        Run it again: <code>quorate replay TRACE.json</code>
      </p>
    </>
  );
}

function Cycle({ story: { loop } }: { readonly story: Story }) {
  if (loop === null) return null;
  return (
    <p>
      {`The cycle of ${loop.lap} steps begins at `}
      <StepLink at={loop.from} />
      {". It is drawn twice, and can be repeated for ever."}
    </p>
  );
}

/** How often each sign occurs, and where first. */
function Events({ story }: { readonly story: Story }) {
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
