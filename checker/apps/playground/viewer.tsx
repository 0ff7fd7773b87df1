/** The page of a trace, which shows a branch instead once the reader has made a move or let time run. */

import { attempt } from "es-toolkit";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { describeTraceConfiguration } from "../../../traces/render/configuration.ts";
import { ExecutionView, findOpeningStep } from "../../../traces/render/html/execution-viewer.tsx";
import {
  buildPageHeaderData,
  escapeInvisibleCharacters,
  presentTrace,
  type ExecutionPageData,
} from "../../../traces/render/html/page-data.ts";
import { Prose } from "../../../traces/render/html/page-helpers.tsx";
import { prefersReducedMotion, usePlayback } from "../../../traces/render/html/playback.ts";
import { endSentence } from "../../../traces/util/format.ts";
import { cutBranch, getTip, openBranch, type Branch } from "./branch.ts";
import { StepField, describeFailure, useMoveMenus } from "./controls.tsx";
import { Help, withKey } from "./keys.tsx";
import { Lesson, locateInLesson, runLesson } from "./lesson.tsx";
import { lessons } from "./lessons.ts";
import { loadPageModule, type EmbeddedModule } from "./modules.ts";
import {
  followLink,
  formatLink,
  isTimePassing,
  linkParameter,
  makeMove,
  moveAtEnd,
  type Move,
  type Position,
} from "./moves.ts";
import { describeWidenings, presentBranch } from "./record.ts";
import { readQuery, readSavedQuery, writeQuery } from "./save.ts";
import { Spread } from "./spread.tsx";

type TraceData = Extract<ExecutionPageData, { kind: "trace" }>;

interface ViewerProps {
  readonly data: TraceData;
  readonly module: EmbeddedModule | undefined;
}

/** Opens the start that the URL selects, and follows its link. `root` is null if it cannot branch. */
function openStart({ data, module }: ViewerProps) {
  const index = Number(readQuery().get("start"));
  const start = data.options?.starts?.[index];
  const { trace } = start ?? data;
  const [error, root] = attempt((): Position => {
    loadPageModule(trace, module);
    return { branch: openBranch(trace), moves: [] };
  });
  const link = readQuery().get(linkParameter);
  const [fault, linked] = attempt(() => root && (link === null ? root : followLink(root, link)));
  return {
    index,
    root,
    course: start && root && runLesson(start, root),
    isLesson: start !== undefined && start.title in lessons,
    obstacle: `This trace cannot branch. ${describeFailure(error)}`,
    position:
      linked ??
      (root && { ...root, outcome: `The link's branch is not shown. ${describeFailure(fault)}` }),
  };
}

export function WhatIfViewer(props: ViewerProps) {
  const starts = props.data.options?.starts;
  const [opened, setOpened] = useState(() => openStart(props));
  const { root, course, position } = opened;
  const isBranch = position !== null && (starts !== undefined || position.moves.length > 0);
  const { data, timeline, header, violations } = useMemo(
    () => present(props.data, isBranch ? position.branch : null),
    [position],
  );
  const last = timeline.steps.length - 1;
  const canGoOn = position?.branch.steps.length === last + 1;
  const first = isBranch ? last : findOpeningStep(data, timeline);
  const playback = usePlayback(timeline, first, canGoOn ? extend : undefined);
  const { step, played, goal, setHead } = playback;
  const place = course && locateInLesson(course, position!);
  const isOnCourse = opened.isLesson && place?.hasLeft === false;
  const isOver = isOnCourse && place.index === course!.stops.length - 1 && played === last;
  // Play stops where a recording or a lesson's step ends. Pressed there, it goes on.
  const playsTo = isBranch && !isOnCourse ? "onward" : "end";
  const [notice, say] = useState("");
  const [compared, compare] = useState<Position | null>(null);

  /** Lets the model take further steps, and returns whether it could. */
  function extend(): boolean {
    const [error, next] = attempt(() =>
      moveAtEnd(position!, "play", Math.floor(Math.random() * 1e6)),
    );
    if (next === null) say(`Paused. ${describeFailure(error)}`);
    else setOpened({ ...opened, position: next });
    return next !== null;
  }
  /** Shows a position after `count` steps, and plays on from there if there is a goal. */
  function show(next: Position, count: number, wanted: typeof goal = null): void {
    const isSkipped = wanted === "end" && prefersReducedMotion();
    const index = (isSkipped ? Infinity : count) - 1;
    const step = Math.min(index, next.branch.steps.length - 1);
    setOpened((current) => ({ ...current, position: next }));
    setHead({
      step,
      played: next.moves.length > 0 ? step : Infinity,
      goal: isSkipped ? null : wanted,
    });
    say("");
  }
  // A move follows the step that is shown. If an earlier move is still being shown, it follows that.
  const wanted = goal === "end" && playsTo === "onward" ? last + 1 : step + 1;
  const after = Math.min(wanted, position?.branch.steps.length ?? 0);
  function move(
    kind: Move["kind"],
    argument: string | number = "",
    from = position!,
    count = after,
  ) {
    const [error, next] = attempt(() =>
      makeMove(from, { after: count, kind, argument: String(argument) }),
    );
    if (next === null) say(describeFailure(error));
    else show(next, count + 1, goal === "onward" ? goal : "end");
  }
  /** Takes back the last move or step of a lesson, and the time that has passed since. */
  function undo(): void {
    let undone = position!;
    while (undone.previous?.previous && isTimePassing(undone.moves.at(-1)!))
      undone = undone.previous;
    compare(null);
    if (undone.previous === undefined) say("There is no move to undo.");
    else if (isOnCourse) show(course!.stops[place.index - 1]!.position, Infinity);
    else show(undone.previous, undone.moves.at(-1)!.after);
  }
  function showNextStep(): void {
    const [current, next] = course!.stops.slice(place!.index).map((stop) => stop.position);
    compare(null);
    if (next === undefined) chooseStart((opened.index + 1) % starts!.length);
    else show(next, next.moves[current!.moves.length]!.after + 1, "end");
  }

  /** The link with which the reader has left each start. */
  const links = useRef(new Map<number, string | null>()).current;
  function chooseStart(index: number): void {
    links.set(opened.index, saveLink());
    writeQuery({ start: String(index), [linkParameter]: links.get(index) ?? null });
    const next = openStart(props);
    setOpened(next);
    compare(null);
    if (next.position)
      show(next.position, Infinity, next.isLesson || prefersReducedMotion() ? null : "onward");
  }
  /** Puts the moves into the URL, as far as they have been played, and returns their link. */
  function saveLink(): string | null {
    const isCut = played < last && !isOnCourse;
    const stop = { after: played + 1, kind: "stop", argument: "" } as const;
    const link = position?.moves.length
      ? formatLink({ ...position, moves: [...position.moves, ...(isCut ? [stop] : [])] })
      : null;
    writeQuery({ [linkParameter]: link });
    return link;
  }
  useLayoutEffect(() => {
    if (goal === null || !position?.moves.every(isTimePassing)) saveLink();
  }, [position, goal]);
  useLayoutEffect(() => {
    if (starts && !opened.isLesson && position === root && !prefersReducedMotion())
      playback.play("onward");
  }, []);

  const branch = useMemo(() => position && cutBranch(position.branch, after), [position, after]);
  const { memberMenus, menu } = useMoveMenus(branch, {
    move,
    say,
    commit() {
      saveLink();
      return cutBranch(position!.branch, played + 1);
    },
    compare() {
      playback.select(step);
      compare({ ...position!, branch: branch! });
    },
    startOver: () => show(root!, Infinity),
  });
  let status = played >= last && !isOnCourse ? (position?.outcome ?? "") : "";
  if (position && wanted > after)
    status = `Faults stop at step ${after + 1}. A branch cannot begin later, because the model changes there.`;
  const pick = (from: Position, seed: number) => move("run", seed, from, from.branch.steps.length);
  const found = violations.filter(({ step }) => step <= played).map(({ text }) => text);
  const banner = (
    <>
      {course && <Lesson {...{ course, ...place!, isOver }} onNext={showNextStep} />}
      {compared && <Spread start={compared} onPick={pick} onClose={() => compare(null)} />}
      {isOver &&
        !compared &&
        position!.branch.stages.some(({ change }) => change === "variant") && (
          <Spread start={root!} onPick={pick} />
        )}
    </>
  );
  const tools = (
    <>
      <StepField
        count={step + 1}
        onChange={(count) => playback.select(Math.min(count - 1, played))}
      />
      {position && (
        <button {...withKey("u")} aria-disabled={!position.previous} onClick={undo}>
          Undo
        </button>
      )}
      {starts && (
        <select
          aria-label="Lesson"
          value={opened.index}
          onChange={({ currentTarget }) => chooseStart(currentTarget.selectedIndex)}
        >
          {starts.map(({ title }, i) => (
            <option key={i} value={i}>
              {escapeInvisibleCharacters(i === 0 ? title : `${i}. ${title}`)}
            </option>
          ))}
        </select>
      )}
      <p role="status">
        <Prose text={position ? notice || status : opened.obstacle} />
      </p>
    </>
  );
  return (
    <ExecutionView
      {...{ data, timeline, playback, playsTo, banner, tools, memberMenus }}
      header={found.length > 0 ? { ...header, paragraphs: found } : header}
      menu={[menu, <Help widenings={position ? describeWidenings(position.branch) : []} />]}
    />
  );
}

/** Returns what the page shows of a branch, or of its own trace if there is none. */
function present(given: TraceData, branch: Branch | null) {
  // A saved copy is not beside the other pages of its report.
  const original =
    readSavedQuery() === undefined ? given : { ...given, options: { ...given.options, links: [] } };
  if (branch === null) {
    const { timeline } = presentTrace(original.trace);
    return { data: original, timeline, header: buildPageHeaderData(original), violations: [] };
  }
  const { trace, timeline, violations } = presentBranch(branch);
  const data = { ...original, trace, violations };
  const variants = branch.stages
    .flatMap(({ change, setup }) => (change === "network" ? [] : setup.variant.name))
    .join(", then ");
  const { name: variant, rules } = getTip(branch).setup.variant;
  const header = {
    ...buildPageHeaderData({ ...data, trace: { ...trace, variant, rules } }),
    title: `What if: ${variants}, in a branch after step ${branch.shared}`,
    paragraphs: ["No step violates a built-in safety invariant."],
  };
  const { Network, Clocks } = describeTraceConfiguration(trace);
  const subtitle = `Network: ${Network}. Clocks: ${Clocks}.`;
  if (original.options?.starts)
    Object.assign(header, { title: `Playground: ${variants}`, subtitle, paragraphs: [] });
  const told = violations.map(({ claim, reason }) => {
    const step = claim.step ?? -1;
    return { step, text: `Step ${step + 1} violates ${claim.property}: ${endSentence(reason)}` };
  });
  return { data, timeline, header, violations: told };
}
