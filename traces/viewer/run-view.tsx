/** The viewer for a trace or logs: summary, overview chart, step list and side panel. */

import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";

import type { Explanation } from "../explain/explanation.ts";
import { storyOfLog, storyOfTrace } from "../trace/tell.ts";
import type { Story } from "../trace/story.ts";
import { Shell, Tool, addressedStep, useIsNarrow, useKeys, useStepAddress } from "./shell.tsx";
import { Chart } from "./chart.tsx";
import { ExplanationPanel } from "./explanation-panel.tsx";
import { CopyTool } from "./keep.tsx";
import { LivePanel, livedTrace, useLive } from "./live-panel.tsx";
import { headOf, stepAt } from "./page-data.ts";
import type { RunData } from "./page-data.ts";
import { StepPanel, TracePanel } from "./step-panel.tsx";
import { Timeline, rowsOf } from "./timeline.tsx";

interface ViewProps {
  readonly data: RunData;
  /** Buttons beside the title. */
  readonly tools?: ComponentChildren;
}

export function RunView({ data, tools }: ViewProps) {
  const live = useLive();
  const taken = live.state?.taken;
  const story = useMemo(() => {
    if (data.kind === "logs") return storyOfLog(data.run);
    return storyOfTrace(live.state === null ? data.trace : livedTrace(data.trace, live.state));
  }, [data, taken]);
  const isNarrow = useIsNarrow();
  const explanation = data.kind === "logs" ? data.explanation : null;
  const place = usePlace(story, explanation?.finding ?? null);
  const { rows, row, selected, found, tab, select, look } = place;
  useEffect(() => {
    if (taken !== undefined) select(story.moments.length - 1);
  }, [taken]);
  const panel = () => {
    if (tab === "Step") return <StepPanel story={story} at={row.at} to={row.to} />;
    if (data.kind === "logs")
      return <ExplanationPanel explanation={data.explanation} story={story} />;
    if (tab === "Summary") return <TracePanel jsonPath={data.frame?.jsonPath} trace={data.trace} story={story} />;
    return <LivePanel live={live} trace={data.trace} story={story} selected={selected} />;
  };
  return (
    <Shell {...headOf(data)} tools={[explanation && <CopyTool key="copy" {...{ explanation }} />, tools]} isFitted>
      <main class="stage">
        <Chart timeline={story} {...{ isNarrow, selected }} leadershipPeriods={explanation?.leadershipPeriods ?? []} onSelect={look} />
        <div class="split">
          <section class="steps">
            <Toolbar place={place} />
            <Timeline {...{ story, rows, isNarrow, selected, found }} onSelect={look} />
          </section>
          <Tabs
            place={place}
            tabs={data.kind === "trace" ? ["Summary", "Step", "Explore"] : ["Summary", "Step"]}
          >
            {panel()}
          </Tabs>
        </div>
      </main>
    </Shell>
  );
}

type Tab = "Summary" | "Step" | "Explore";
type Place = ReturnType<typeof usePlace>;

/** Holds the selected step, the active tab and the search. Logs open at their main finding. */
function usePlace(story: Story, finding: Explanation["finding"]) {
  const last = story.moments.length - 1;
  const first = useMemo(() => (finding === null ? 0 : stepAt(story, finding.file, finding.line)), [story]);
  const [selected, select] = useStepAddress(last + 1, first);
  const [tab, setTab] = useState<Tab>("Summary");
  const [isWhole, setWhole] = useState(false);
  const [query, setQuery] = useState("");
  const rows = useMemo(() => rowsOf(story, isWhole), [story, isWhole]);
  const found = useMemo(() => momentsWith(story, query), [story, query]);
  /** Selects a step and opens its details. */
  const look = (at: number): void => {
    select(at);
    if (tab === "Summary") setTab("Step");
  };
  const current = rows.findIndex(({ to }) => selected <= to);
  const go = (rowsOn: number) => () => look(rows[current + rowsOn]?.at ?? selected);
  const [back, on] = [go(-1), go(1)];
  const turn = (): void => setWhole(!isWhole);
  const searchBox = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (addressedStep() !== null) setTab("Step");
  }, []);
  useKeys({
    j: on, ArrowRight: on, ArrowDown: on, k: back, ArrowLeft: back, ArrowUp: back, e: turn,
    Home: () => look(0), End: () => look(last), "/": () => searchBox.current?.focus(),
  });
  const row = rows[current] ?? { at: 0, to: -1 };
  return {
    rows, row, selected, select, look, back, on, isWhole, turn, tab, setTab,
    query, setQuery, found, searchBox,
  };
}

/**
 * Returns the steps whose description, log lines, member or messages contain `text`, ignoring case.
 */
export function momentsWith({ moments }: Story, text: string): readonly number[] {
  const wanted = text.trim().toLowerCase();
  if (wanted === "") return [];
  return moments.flatMap(({ at, says, member, lines, step }) => {
    const places = lines.map(
      ({ text: line, place }) => `${line} ${place?.file ?? ""}:${place?.line}`,
    );
    const held = [says, member, ...places, ...(step?.sent.map(({ type }) => type) ?? [])];
    return held.some((one) => one.toLowerCase().includes(wanted)) ? [at] : [];
  });
}

function Toolbar({ place }: { readonly place: Place }) {
  const { back, on, isWhole, turn, query, setQuery, found, selected, look, searchBox } = place;
  const which = found.indexOf(selected) + 1;
  const count = found.length === 0 ? "no match" : `${which === 0 ? "" : `${which} of `}${found.length}`;
  const search = ({ key, shiftKey, currentTarget }: KeyboardEvent): void => {
    if (key === "Escape" && currentTarget instanceof HTMLElement) currentTarget.blur();
    const next = shiftKey
      ? (found.findLast((at) => at < selected) ?? found.at(-1))
      : (found.find((at) => at > selected) ?? found[0]);
    if (key === "Enter" && next !== undefined) look(next);
  };
  return (
    <div class="toolbar" role="toolbar" aria-label="Step navigation">
      <Tool title="Previous (k)" aria-label="Previous" onClick={back}>←</Tool>
      <Tool title="Next (j)" aria-label="Next" onClick={on}>→</Tool>
      <Tool title="Every step (e)" aria-pressed={isWhole} onClick={turn}>Every step</Tool>
      <input
        ref={searchBox}
        type="search"
        aria-label="Search steps and lines"
        placeholder="Search (/)"
        value={query}
        onInput={({ currentTarget }) => setQuery(currentTarget.value)}
        onKeyDown={search}
      />
      <output aria-live="polite">{query.trim() === "" ? "" : count}</output>
    </div>
  );
}

interface TabsProps {
  readonly place: Place;
  readonly tabs: readonly Tab[];
  readonly children: ComponentChildren;
}

/** The tabbed side panel. */
function Tabs({ place: { tab, setTab }, tabs, children }: TabsProps) {
  return (
    <section class="panel" data-tab={tab} aria-label="Details">
      <div role="tablist" aria-label="Detail views" class="tabs">
        {tabs.map((one) => (
          <button
            key={one}
            type="button"
            role="tab"
            id={`tab-${one}`}
            aria-selected={one === tab}
            aria-controls="panel-body"
            onClick={() => setTab(one)}
          >
            {one}
          </button>
        ))}
      </div>
      <div
        class="panel-body"
        id="panel-body"
        role="tabpanel"
        tabIndex={0}
        aria-labelledby={`tab-${tab}`}
      >
        {children}
      </div>
    </section>
  );
}
