/** The page of a trace, which shows a branch instead once the reader has made a move. */

import { attempt } from "es-toolkit";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { ExecutionViewer } from "../../traces/render/html/execution-viewer.tsx";
import { buildPageHeaderData, type ExecutionPageData } from "../../traces/render/html/page-data.ts";
import {
  Prose,
  formatStepUrlHash,
  useKeyboardShortcuts,
} from "../../traces/render/html/page-helpers.tsx";
import { openBranch } from "./branch.ts";
import { Controls, describeFailure } from "./controls.tsx";
import { loadPageModule, type EmbeddedModule } from "./modules.ts";
import { followLink, formatLink, type Position } from "./moves.ts";
import { presentBranch } from "./record.ts";

interface ViewerProps {
  readonly data: Extract<ExecutionPageData, { kind: "trace" }>;
  readonly module: EmbeddedModule | undefined;
}

/** The moves are in the URL's query, so that the page's links to its steps keep them. */
const linkParameter = "what-if";
const readLink = () => new URLSearchParams(location.search).get(linkParameter);

function openPosition({ data: { trace }, module }: ViewerProps): Position {
  loadPageModule(trace, module);
  const start = { branch: openBranch(trace), moves: [] };
  const link = readLink();
  try {
    return link === null ? start : followLink(start, link);
  } catch (error) {
    return { ...start, outcome: `The link's branch is not shown. ${describeFailure(error)}` };
  }
}

export function WhatIfViewer(props: ViewerProps) {
  const { data } = props;
  const [[error, opened]] = useState(() => attempt(() => openPosition(props)));
  const [position, setPosition] = useState(opened);
  const { violated, ...shown } = useMemo(
    () => (position?.previous ? present(position, data) : { data, violated: "" }),
    [position],
  );

  // On a phone, or with many members, the controls would push the state off the first screen.
  const hasRoom = innerWidth > 1000 && data.trace.members.length <= 3;
  const [panel, setPanel] = useState({ isOpen: hasRoom || readLink() !== null, takesFocus: false });
  const section = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    if (panel.takesFocus) section.current!.querySelector("input")?.focus();
  }, [panel]);
  // A move can lengthen the heading, which would push the controls off a small screen.
  useLayoutEffect(
    () => void section.current!.scrollIntoView({ block: "nearest" }),
    [panel, position],
  );
  const setOpen = (isOpen: boolean): void => setPanel({ isOpen, takesFocus: isOpen });
  useKeyboardShortcuts({ w: () => setOpen(true) });
  const toolsButton = (
    <button
      title="Go on differently (w)"
      aria-pressed={panel.isOpen}
      onClick={() => setOpen(!panel.isOpen)}
    >
      What if?
    </button>
  );

  function show(next: Position, stepCount: number): void {
    const url = new URL(formatStepUrlHash(Math.max(0, stepCount - 1)), location.href);
    if (next.moves.length > 0) url.searchParams.set(linkParameter, formatLink(next));
    else url.searchParams.delete(linkParameter);
    history.replaceState(null, "", url);
    setPosition(next);
    dispatchEvent(new Event("hashchange"));
  }

  const renderTools = (selected: number, rowEnd: number) => (
    <section ref={section} hidden={!panel.isOpen} class="what-if" aria-label="What if">
      {position === null ? (
        <p>
          <b>What if? </b>
          <Prose text={`This trace cannot branch. ${describeFailure(error)}`} />
        </p>
      ) : (
        <Controls {...{ position, selected, rowEnd, show }} />
      )}
      <div role="alert">{violated && `This branch violates ${violated}.`}</div>
    </section>
  );
  return <ExecutionViewer {...shown} {...{ renderTools, toolsButton }} />;
}

function present({ branch }: Position, original: ViewerProps["data"]) {
  const { trace, timeline, violations } = presentBranch(branch);
  const data = { ...original, trace };
  const variants = branch.stages.map(({ setup }) => setup.variant.name).join(", then ");
  const paragraphs = violations.map(
    ({ claim, reason }) =>
      `Step ${(claim.step ?? -1) + 1} violates ${claim.property}: ${reason.replace(/(?<![.?!])$/, ".")}`,
  );
  if (violations.length === 0)
    paragraphs.push(
      "No step violates a built-in safety invariant. A branch checks no other property.",
    );
  const title = `What if: ${variants}, in a branch after step ${branch.shared}`;
  const violated = violations.map(({ claim }) => claim.property).join(", ");
  return { data, timeline, violated, header: { ...buildPageHeaderData(data), title, paragraphs } };
}
