/** Steps through a run live: what can happen now, what follows, and back again. */

import { useEffect, useRef, useState } from "preact/hooks";

import type { Trace, TraceStep } from "../formats/document.ts";
import { times } from "../trace/narrate.ts";
import { storyOfTrace } from "../trace/tell.ts";
import type { Story } from "../trace/story.ts";
import { Tool, numberOf, workerOf } from "./shell.tsx";
import { visible } from "./page-data.ts";

/** A question to the model (checker/browser/live.ts). */
export interface LiveQuestion {
  readonly trace: Trace;
  /** How many steps of the trace come first. */
  readonly after: number;
  /** From there on messages, members and links may fail, whatever the trace's regime says. */
  readonly mayFail: boolean;
  /** For each step taken instead, its number among those that were possible. */
  readonly chosen: readonly number[];
}

/** What can happen there. */
export interface Here {
  /** The steps taken instead of the trace's. */
  readonly taken: readonly TraceStep[];
  /** Each step that is possible now. */
  readonly choices: readonly TraceStep[];
  /** The bounds that refuse steps here. */
  readonly refused: readonly string[];
}

interface LiveProps {
  readonly live: Live;
  readonly trace: Trace;
  readonly story: Story;
  /** The step that is shown. */
  readonly selected: number;
}

export function LivePanel({ live, trace, story, selected }: LiveProps) {
  const { state, ask, end } = live;
  if (state === null) return <Beginning live={live} trace={trace} selected={selected} />;
  const { asked, taken, choices, refused } = state;
  const { after, chosen } = asked;
  const since = after === 0 ? "the start" : `step ${after} of the trace`;
  const next = (step: TraceStep): string =>
    storyOfTrace({ ...withoutLoop(trace), steps: [step] }, story).moments[0]?.says ?? "";
  return (
    <>
      <h2>Live</h2>
      <p>{`${times(taken.length, "step")} taken since ${since}.`}</p>
      <div class="buttons">
        <Tool disabled={taken.length === 0} onClick={() => ask({ ...asked, chosen: chosen.slice(0, -1) })}>
          Undo
        </Tool>
        <Tool onClick={end}>Back to the trace</Tool>
      </div>
      <h3>What can happen now</h3>
      <ol class="choices">
        {choices.map((choice, at) => (
          <li key={choice.hash}>
            <button type="button" class="choice" onClick={() => ask({ ...asked, chosen: [...chosen, at] })}>
              {visible(next(choice))}
              <span class="follows">{visible(consequences(choice))}</span>
            </button>
          </li>
        ))}
      </ol>
      {refused.length === 0 ? null : (
        <p class="soft">{`Bounds that refuse steps here: ${[...new Set(refused)].join(", ")}.`}</p>
      )}
    </>
  );
}

/** The consequences of a step, in one line. */
function consequences({ member, changes, sent }: TraceStep): string {
  const own = changes.members[member] ?? {};
  const changed = (["role", "term", "lead", "commit"] as const).flatMap((field) => {
    const pair = own[field];
    return pair === undefined ? [] : [`${field} ${pair[0] ?? "none"} → ${pair[1] ?? "none"}`];
  });
  const messages = sent.map(({ type, to }) => `${type} to ${to}`);
  return [...changed, ...(messages.length === 0 ? [] : [`sends ${messages.join(", ")}`])].join(
    "; ",
  );
}

function Beginning({ live, trace, selected }: Omit<LiveProps, "story">) {
  const [mayFail, setMayFail] = useState(false);
  const begin = (after: number) => () => live.ask({ trace, after, mayFail, chosen: [] });
  return (
    <>
      <h2>Step through it live</h2>
      <p>
        The model is in this page. Leave the trace at any step, choose what happens next, and take it
        back.
      </p>
      <label class="choice-box">
        <input
          type="checkbox"
          checked={mayFail}
          onChange={({ currentTarget }) => setMayFail(currentTarget.checked)}
        />
        Let messages be lost, members crash, links fail, and clients propose
      </label>
      <div class="buttons">
        <Tool class="tool strong" onClick={begin(selected + 1)}>{`Begin after step ${numberOf(selected)}`}</Tool>
        <Tool onClick={begin(0)}>Begin at the start</Tool>
      </div>
      <p role="status">{visible(live.failure)}</p>
    </>
  );
}

export interface Live {
  /** null: the trace is shown unchanged. */
  readonly state: (Here & { readonly asked: LiveQuestion }) | null;
  /** "": none. */
  readonly failure: string;
  readonly ask: (asked: LiveQuestion) => void;
  /** Goes back to the trace. */
  readonly end: () => void;
}

/** The model in a worker, made from the page's own data. */
export function useLive(): Live {
  const [state, setState] = useState<Live["state"]>(null);
  const [failure, setFailure] = useState("");
  const engine = useRef<Promise<Worker> | null>(null);
  const end = (): void => {
    void engine.current?.then((worker) => worker.terminate());
    engine.current = null;
    setState(null);
  };
  const fail = (why: string): void => {
    end();
    setFailure(`The model failed: ${why}`);
  };
  const ask = (asked: LiveQuestion): void => {
    engine.current ??= workerOf("engine");
    engine.current
      .then((worker) => {
        worker.onmessage = ({ data }: MessageEvent<Here>) => setState({ ...data, asked });
        worker.onerror = ({ message }) => fail(message);
        worker.postMessage(asked);
      })
      .catch((error: unknown) => fail(String(error)));
  };
  useEffect(() => end, []);
  return { state, failure, ask, end };
}

/** The trace as far as it was followed, and then the steps taken instead. */
export const livedTrace = (trace: Trace, { asked, taken }: NonNullable<Live["state"]>): Trace => ({
  ...withoutLoop(trace),
  steps: [...trace.steps.slice(0, asked.after), ...taken],
});

export function withoutLoop({ loop, loopIterations, ...trace }: Trace): Trace {
  return { ...trace, kind: "walk" };
}
