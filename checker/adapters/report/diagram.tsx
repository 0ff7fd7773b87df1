/** Draws every step of a run beside the sequence diagram of the model's traces. It needs no script. */

import { compact } from "es-toolkit";

import type { SavedRun, SavedState } from "#checker/adapters/failures/saved-run.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import { splitIntoConstantSpans, type SequenceDiagramLane } from "#traces/render/html/lanes.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { computeDiagramGeometry, SequenceDiagram } from "#traces/render/html/sequence-diagram.tsx";
import type {
  ExecutionTimeline as DiagramTimeline,
  SequenceDiagramMessage,
  TimelineEventKind,
} from "#traces/render/timeline.ts";
import {
  describeStep,
  isElected,
  isIdle,
  listEvents,
  placeSteps,
  stateAfter,
  type PlacedStep,
  type States,
} from "./events.ts";
import { listInitialStates } from "./run-table.ts";

const rowPx = 44;
const headPx = 30;
const pageWidthPx = 1000;
/** A run that could not be shrunk may have thousands of steps. Its last ones lead to the violation. */
const maxSteps = 300;
const maxRecoverySteps = 150;

export function RunDiagram({ run }: { readonly run: SavedRun }) {
  const start = listInitialStates(run);
  const recovery = run.recovery?.steps.filter((step) => !isSilentTick(step)) ?? [];
  const all = placeSteps(start, [...run.steps, ...recovery.slice(0, maxRecoverySteps)]);
  const omitted = Math.max(0, run.steps.length - maxSteps);
  const steps = all.slice(omitted);
  const initial = steps[0]?.before ?? start;

  const timeline = buildTimeline(run, initial, steps);
  const lanes = [...initial.keys()].map((name) => buildLane(timeline, name));
  const geometry = computeDiagramGeometry(lanes.length, pageWidthPx, false);

  const height = (steps.length + 0.5) * rowPx;
  const y = (index: number): number => Math.min(height, Math.max(0, (index + 1) * rowPx));
  const events = listEvents(all.slice(0, run.steps.length));
  const times = events
    .map((event, i) => ({ index: steps.indexOf(event.steps[0]!), label: `event ${i + 1}` }))
    .filter(({ index }) => index !== -1);
  if (recovery.length > 0) times.push({ index: run.steps.length - omitted, label: "no faults" });

  return (
    <div style={{ overflowX: "auto" }} tabIndex={0} role="region" aria-label="Steps">
      <div style={{ display: "flex", paddingLeft: `${geometry.gutter}px`, height: `${headPx}px` }}>
        {lanes.map(({ name }) => (
          <b style={{ flex: `0 0 ${geometry.lane}px`, textAlign: "center" }}>{name}</b>
        ))}
      </div>
      <div
        class="canvas"
        style={{ minWidth: `${pageWidthPx}px`, height: `${height + rowPx / 2}px` }}
      >
        <SequenceDiagram
          {...{ timeline, lanes, geometry, height, y, times }}
          startStep={0}
          endStep={steps.length}
          selected={-2}
          previous={undefined}
          idleRows={[]}
        />
        <ol
          style={{
            margin: `${rowPx / 2}px 0 0 ${geometry.width}px`,
            padding: "0 12px",
            listStyle: "none",
          }}
        >
          {steps.map((step, i) => (
            <li
              style={{ height: `${rowPx}px`, alignContent: "center", overflow: "hidden" }}
              class={isIdle(step) ? "bounds" : ""}
            >
              <Prose text={`${omitted + i + 1}. ${describeStep(step)}`} />
            </li>
          ))}
        </ol>
      </div>
    </div>
  );
}

const isSilentTick = (step: SavedRun["steps"][number]): boolean =>
  step.op === "tick" && isIdle(step) && step.outcomes.every(({ sent }) => sent === undefined);

function buildTimeline(
  run: SavedRun,
  initial: States,
  steps: readonly PlacedStep[],
): DiagramTimeline {
  const violating = run.recovery === undefined ? steps.at(-1) : undefined;
  return {
    initial: toDiagramStates(initial),
    cycleStart: null,
    arrows: steps.flatMap((step, index) => listArrows(step, index, steps)),
    steps: steps.map((step, index) => ({
      index,
      member: String(step.member),
      timeMs: null,
      before: toDiagramStates(step.before),
      after: toDiagramStates(step.after),
      events: listIconKinds(step, step === violating).map((kind) => ({ kind })),
    })),
  } as unknown as DiagramTimeline;
}

const listIconKinds = (step: PlacedStep, isViolating: boolean): TimelineEventKind[] =>
  compact([
    isViolating && "violated",
    isElected(step) && "elected",
    step.op === "restart" && "restarted",
    step.op === "stall" && "stallDisk",
  ] as const);

const toDiagramState = ({ leader, term }: SavedState): PartialMemberState =>
  ({ up: true, role: leader ? "leader" : "follower", term }) as PartialMemberState;

const toDiagramStates = (states: States) =>
  new Map([...states].map(([name, state]) => [name, toDiagramState(state)]));

/** Only the messages that arrive are drawn, since a shrunk run sends many that do not matter. */
function listArrows(
  step: PlacedStep,
  endStep: number,
  steps: readonly PlacedStep[],
): SequenceDiagramMessage[] {
  const { member, message } = step;
  if (message === undefined) return [];
  const sendStep = steps.findIndex(({ id }) => id === message.cause);
  const term = sendStep === -1 ? 0 : (stateAfter(steps[sendStep]!).term ?? 0);
  const ends = { from: String(message.from), to: String(member), sendStep, endStep };
  return [
    {
      ...ends,
      type: message.type,
      term,
      label: message.type,
      details: [],
      isPeriodic: false,
      outcome: "delivered",
      isRoutine: false,
    },
  ];
}

function buildLane(timeline: DiagramTimeline, name: string): SequenceDiagramLane {
  const bands = splitIntoConstantSpans({ ...timeline, members: [] }, name, (state) => ({
    ...state,
    isLearner: false,
  }));
  return { name, bands, leads: [] };
}
