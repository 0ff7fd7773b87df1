/** The page of a trace, which shows a branch instead once the reader has made a move. */

import { attempt } from "es-toolkit";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";

import { describeTraceConfiguration } from "../../../traces/render/configuration.ts";
import { ExecutionViewer } from "../../../traces/render/html/execution-viewer.tsx";
import {
  buildPageHeaderData,
  escapeInvisibleCharacters,
  type ExecutionPageData,
} from "../../../traces/render/html/page-data.ts";
import {
  Prose,
  formatStepUrlHash,
  useKeyboardShortcuts,
} from "../../../traces/render/html/page-helpers.tsx";
import { endSentence, formatCountWithNoun } from "../../../traces/util/format.ts";
import { getTip, openBranch } from "./branch.ts";
import { Controls, describeFailure } from "./controls.tsx";
import { Help } from "./keys.tsx";
import { loadPageModule, type EmbeddedModule } from "./modules.ts";
import { followLink, formatLink, linkParameter, type Position } from "./moves.ts";
import { describeWidenings, presentBranch } from "./record.ts";
import { readQuery, readSavedQuery } from "./save.ts";

interface ViewerProps {
  readonly data: Extract<ExecutionPageData, { kind: "trace" }>;
  readonly module: EmbeddedModule | undefined;
}

/** Returns the index of the start that the URL selects. */
const readStart = (): number => Number(readQuery().get("start"));

function openPosition({ data, module }: ViewerProps): Position {
  const { trace } = data.options?.starts?.[readStart()] ?? data;
  loadPageModule(trace, module);
  const start = { branch: openBranch(trace), moves: [] };
  const link = readQuery().get(linkParameter);
  try {
    return link === null ? start : followLink(start, link);
  } catch (error) {
    return { ...start, outcome: `The link's branch is not shown. ${describeFailure(error)}` };
  }
}

function setUrl(query: URLSearchParams, stepCount: number): void {
  const url = new URL(formatStepUrlHash(Math.max(0, stepCount - 1)), location.href);
  history.replaceState(null, "", Object.assign(url, { search: query.toString() }));
  dispatchEvent(new Event("hashchange"));
}

export function WhatIfViewer(props: ViewerProps) {
  // A saved copy is not beside the other pages of its report.
  const data =
    readSavedQuery() === undefined
      ? props.data
      : { ...props.data, options: { ...props.data.options, links: [] } };
  const starts = data.options?.starts;
  const open = () => attempt(() => openPosition(props));
  const [[error, position], setOpened] = useState(open);
  const isBranch = position !== null && (starts !== undefined || position.previous !== undefined);
  const { violated, ...shown } = useMemo(
    () => (isBranch ? present(position, data) : { data, violated: "" }),
    [position],
  );

  // On a phone, with many members or below a violation, the controls would push the state off the first screen.
  const { members, claim, history: logs } = data.trace;
  const showsViolation = claim.kind === "counterexample" && logs === undefined;
  const hasRoom = innerWidth > 860 && members.length <= 3 && !showsViolation;
  const [isOpen, setOpen] = useState(hasRoom || isBranch || readQuery().has(linkParameter));
  const section = useRef<HTMLElement>(null);
  // A move can lengthen the heading, which would push the controls off a small screen.
  useEffect(() => {
    if (position?.previous) section.current!.parentElement!.scrollIntoView({ block: "nearest" });
  }, [position]);
  function reveal(): void {
    // A hidden field cannot take the focus, and the next rendering comes too late for that.
    section.current!.hidden = false;
    setOpen(true);
  }
  useKeyboardShortcuts({ w: () => setOpen(!isOpen) });

  /** The position in which the reader has left each start. */
  const left = useRef(new Map<number, Position | null>()).current;
  function chooseStart(index: number): void {
    const { title } = starts![readStart()] ?? starts![0]!;
    left.set(readStart(), position);
    const query = readQuery();
    query.set("start", String(index));
    query.delete(linkParameter);
    setUrl(query, starts![index]!.trace.steps.length);
    const kept = left.get(index);
    const [failure, next] = kept ? [null, kept] : open();
    if (next === null) return setOpened([failure, null]);
    const count = position?.moves.length ?? 0;
    const outcome =
      count === 0
        ? ""
        : `Choose “${title}” again to return to your ${formatCountWithNoun(count, "move")}.`;
    show({ ...next, outcome }, next.branch.steps.length);
  }
  const toolsButton = (
    <>
      <button title="Go on differently (w)" aria-pressed={isOpen} onClick={() => setOpen(!isOpen)}>
        What if?
      </button>
      <Help widenings={position ? describeWidenings(position.branch) : []} />
      {starts && (
        <select
          aria-label="Start"
          value={readStart()}
          onChange={({ currentTarget }) => chooseStart(currentTarget.selectedIndex)}
        >
          {starts.map(({ title }, i) => (
            <option key={i} value={i}>
              {escapeInvisibleCharacters(title)}
            </option>
          ))}
        </select>
      )}
    </>
  );

  function show(next: Position, stepCount: number): void {
    const query = readQuery();
    if (next.moves.length > 0) query.set(linkParameter, formatLink(next));
    else query.delete(linkParameter);
    setOpened([null, next]);
    setUrl(query, stepCount);
  }

  const renderTools = (selected: number, rowEnd: number) => (
    <section ref={section} hidden={!isOpen} class="what-if" aria-label="What if">
      {position === null ? (
        <p>
          <b>What if? </b>
          <Prose text={`This trace cannot branch. ${describeFailure(error)}`} />
        </p>
      ) : (
        <Controls key={readStart()} {...{ position, selected, rowEnd, show, reveal }} />
      )}
      <div role="alert">{violated && `This branch violates ${violated}.`}</div>
    </section>
  );
  return <ExecutionViewer {...shown} {...{ renderTools, toolsButton }} />;
}

function present({ branch, moves }: Position, original: ViewerProps["data"]) {
  const { trace, timeline, violations } = presentBranch(branch);
  const data = { ...original, trace, violations };
  const variants = branch.stages
    .flatMap(({ change, setup }) => (change === "network" ? [] : setup.variant.name))
    .join(", then ");
  const paragraphs = violations.map(
    ({ claim, reason }) =>
      `Step ${(claim.step ?? -1) + 1} violates ${claim.property}: ${endSentence(reason)}`,
  );
  const violated = violations.map(({ claim }) => claim.property).join(", ");
  const { name: variant, rules } = getTip(branch).setup.variant;
  const header = {
    ...buildPageHeaderData({ ...data, trace: { ...trace, variant, rules } }),
    paragraphs,
  };
  const start = original.options?.starts?.[readStart()];
  if (start === undefined) {
    header.title = `What if: ${variants}, in a branch after step ${branch.shared}`;
    if (violated === "") paragraphs.push("No step violates a built-in safety invariant.");
  } else {
    const { Network, Clocks } = describeTraceConfiguration(trace);
    header.title = `Playground: ${variants}`;
    header.subtitle = `Network: ${Network}. Clocks: ${Clocks}.`;
    if (violated === "") paragraphs.push(start.hint);
  }
  const firstNewStep = moves.at(-1)?.after ?? branch.steps.length;
  return { data, timeline, violated, header, firstNewStep };
}
