/**
 * Implements interactive exploration, in which the user branches off a trace and chooses each step.
 */

import { useEffect, useRef, useState } from "preact/hooks";

import type { Trace, TraceStep } from "../schema/documents.ts";
import { formatCountWithNoun } from "../util/format.ts";
import { buildTraceTimeline } from "../timeline/build.ts";
import type { ExecutionTimeline } from "../timeline/timeline.ts";
import { ToolbarButton, toOneBasedStepNumber, startEmbeddedWorker } from "./page-helpers.tsx";
import { escapeInvisibleCharacters } from "./page-data.ts";

/**
 * A request for the steps that are enabled at the end of a branch. It is handled by the model,
 * which runs in a web worker (checker/browser/live.ts).
 */
export interface EnabledStepsRequest {
  readonly trace: Trace;
  /** The number of trace steps before the branch. */
  readonly after: number;
  /** If true, faults are enabled after the branch regardless of the trace's bounds. */
  readonly allowFaults: boolean;
  /**
   * The user's choices since the start of the branch. Each is an index into the steps that were
   * enabled at that point.
   */
  readonly chosen: readonly number[];
}

/** The worker's response to an {@link EnabledStepsRequest}. */
export interface EnabledStepsResponse {
  /** The steps taken after the branch. */
  readonly taken: readonly TraceStep[];
  /** The steps that are enabled in the resulting state. */
  readonly choices: readonly TraceStep[];
  /** The bounds that disable further steps in that state. */
  readonly limitingBounds: readonly string[];
}

interface ExplorationProps {
  readonly exploration: InteractiveExploration;
  readonly trace: Trace;
  readonly timeline: ExecutionTimeline;
  /** The index of the selected step. */
  readonly selected: number;
}

/** Shows the enabled steps of the current branch, or the controls for starting a branch. */
export function InteractiveExplorationPanel({
  exploration,
  trace,
  timeline,
  selected,
}: ExplorationProps) {
  const { state, send, end } = exploration;
  if (trace.rules.module !== undefined) {
    return (
      <p>
        Exploration is unavailable because this trace uses a variant module, whose code is not
        embedded in the page.
      </p>
    );
  }
  if (state === null)
    return <BranchControls exploration={exploration} trace={trace} selected={selected} />;
  const { request, taken, choices, limitingBounds } = state;
  const { after, chosen } = request;
  const origin = after === 0 ? "the start" : `step ${after} of the trace`;
  const describeStep = (step: TraceStep): string =>
    buildTraceTimeline({ ...toTraceWithoutVerdict(trace), steps: [step] }, timeline).steps[0]
      ?.description ?? "";
  return (
    <>
      <h2>Explore</h2>
      <p>{`${formatCountWithNoun(taken.length, "step")} taken since ${origin}.`}</p>
      <div class="buttons">
        <ToolbarButton
          disabled={taken.length === 0}
          onClick={() => send({ ...request, chosen: chosen.slice(0, -1) })}
        >
          Undo
        </ToolbarButton>
        <ToolbarButton onClick={end}>Back to the trace</ToolbarButton>
      </div>
      <h3>Enabled steps</h3>
      <ol class="choices">
        {choices.map((choice, i) => (
          <li key={choice.hash}>
            <button
              type="button"
              class="choice"
              onClick={() => send({ ...request, chosen: [...chosen, i] })}
            >
              {escapeInvisibleCharacters(describeStep(choice))}
              <span class="effects">{escapeInvisibleCharacters(describeEffects(choice))}</span>
            </button>
          </li>
        ))}
      </ol>
      {limitingBounds.length === 0 ? null : (
        <p class="muted">{`Further steps are disabled by these bounds: ${[...new Set(limitingBounds)].join(", ")}.`}</p>
      )}
    </>
  );
}

/** Summarizes a step's state changes and sent messages in one line. */
function describeEffects({ member, changes, sent }: TraceStep): string {
  const memberChanges = changes.members[member] ?? {};
  const changed = (["role", "term", "lead", "commit"] as const).flatMap((field) => {
    const pair = memberChanges[field];
    return pair === undefined ? [] : [`${field} ${pair[0] ?? "none"} → ${pair[1] ?? "none"}`];
  });
  const messages = sent.map(({ type, to }) => `${type} to ${to}`);
  return [...changed, ...(messages.length === 0 ? [] : [`sends ${messages.join(", ")}`])].join(
    "; ",
  );
}

function BranchControls({ exploration, trace, selected }: Omit<ExplorationProps, "timeline">) {
  const [allowFaults, setAllowFaults] = useState(false);
  const branchAfter = (after: number) => () =>
    exploration.send({ trace, after, allowFaults, chosen: [] });
  return (
    <>
      <h2>Explore other executions</h2>
      <p>
        The model runs in this page. Branch off the trace at any step and choose what happens next.
      </p>
      <label class="choice-box">
        <input
          type="checkbox"
          checked={allowFaults}
          onChange={({ currentTarget }) => setAllowFaults(currentTarget.checked)}
        />
        Allow message loss, crashes, partitions and client writes
      </label>
      <div class="buttons">
        <ToolbarButton
          class="tool strong"
          onClick={branchAfter(selected + 1)}
        >{`Branch after step ${toOneBasedStepNumber(selected)}`}</ToolbarButton>
        <ToolbarButton onClick={branchAfter(0)}>Branch from the initial state</ToolbarButton>
      </div>
      <p role="status">{escapeInvisibleCharacters(exploration.failure)}</p>
    </>
  );
}

interface InteractiveExploration {
  /** The current branch, or null while the original trace is shown. */
  readonly state: (EnabledStepsResponse & { readonly request: EnabledStepsRequest }) | null;
  /** The most recent error message, or "" if there has been no error. */
  readonly failure: string;
  readonly send: (request: EnabledStepsRequest) => void;
  /** Discards the branch and stops the worker. */
  readonly end: () => void;
}

/** Runs the embedded model in a worker, which starts on the first request. */
export function useInteractiveExploration(): InteractiveExploration {
  const [state, setState] = useState<InteractiveExploration["state"]>(null);
  const [failure, setFailure] = useState("");
  const engine = useRef<Promise<Worker> | null>(null);
  const end = (): void => {
    void engine.current?.then((worker) => worker.terminate());
    engine.current = null;
    setState(null);
  };
  const fail = (message: string): void => {
    end();
    setFailure(`The model failed: ${message}`);
  };
  const send = (request: EnabledStepsRequest): void => {
    setFailure("");
    engine.current ??= startEmbeddedWorker("engine");
    engine.current
      .then((worker) => {
        worker.onmessage = ({ data }: MessageEvent<EnabledStepsResponse>) =>
          setState({ ...data, request });
        worker.onerror = ({ message }) => fail(message);
        worker.postMessage(request);
      })
      .catch((error: unknown) => fail(String(error)));
  };
  useEffect(() => end, []);
  return { state, failure, send, end };
}

/** Returns the trace up to the branch, followed by the steps that the user chose. */
export const buildBranchedTrace = (
  trace: Trace,
  { request, taken }: NonNullable<InteractiveExploration["state"]>,
): Trace => ({
  ...toTraceWithoutVerdict(trace),
  steps: [...trace.steps.slice(0, request.after), ...taken],
});

/**
 * Returns a copy of the trace with the kind "walk", which implies no violation. The fields that
 * refer to step indexes are removed, so that the caller can replace the steps.
 */
export function toTraceWithoutVerdict({
  loop,
  loopIterations,
  violatedAt,
  history,
  ...trace
}: Trace): Trace {
  return { ...trace, kind: "walk" };
}
