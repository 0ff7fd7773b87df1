/**
 * Shows the failures of a search in the viewer, one at a time. This runs in the browser.
 *
 * The URL identifies what is shown, so that a reader can share it or use the Back button. For example,
 * `index.html?failure=2#step=14` is step 14 of the second failure.
 */

import { isEmptyObject } from "es-toolkit";
import type { ComponentChild } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import type { InvolvedMember } from "#traces/format/involved-member.ts";
import { ExecutionView } from "#traces/render/html/execution-viewer.tsx";
import { KeyHelp } from "#traces/render/html/key-help.tsx";
import { escapeInvisibleCharacters, type PageHeaderData } from "#traces/render/html/page-data.ts";
import { CommandBlock, Prose, useUrlListener } from "#traces/render/html/page-helpers.tsx";
import { usePlayback } from "#traces/render/html/playback.ts";
import { listLastMessages } from "./timeline/diagnose.ts";
import { explainRun } from "./timeline/explain.ts";
import { buildRunTimeline } from "./timeline/from-run.ts";
import type { ShownRun } from "./timeline/steps.ts";

type LabeledTexts = Readonly<Record<string, readonly string[]>>;

/** The data that is embedded in the page. */
export interface TestPageData {
  readonly failures: readonly ShownFailure[];
  /** What the search has covered, as texts under their labels. */
  readonly coverage: LabeledTexts;
}

export interface ShownFailure {
  readonly run: ShownRun;
  readonly involvedMembers: readonly InvolvedMember[];
  readonly header: PageHeaderData;
  /** The command that reproduces the failure, if its run was saved. */
  readonly command: string | undefined;
  /** The adapter's options and similar settings, each under its label. */
  readonly setup: LabeledTexts;
  readonly errorOutput: readonly string[];
}

const failureParameter = "failure";

/** Returns the position of the failure that the URL names, as in "?failure=2". Links to steps keep that. */
export function readFailureFromUrl({ failures }: TestPageData): number {
  const position = Number(new URLSearchParams(location.search).get(failureParameter)) - 1;
  return position in failures ? position : 0;
}

export function TestViewer({
  data,
  opensAt,
}: {
  readonly data: TestPageData;
  readonly opensAt: number;
}) {
  const { failures, coverage } = data;
  const [position, setPosition] = useState(opensAt);
  useUrlListener("popstate", () => setPosition(readFailureFromUrl(data)));

  const select = useRef<HTMLSelectElement>(null);
  const hadFocus = useRef(false);
  function choose(chosen: number): void {
    history.pushState(null, "", `?${failureParameter}=${chosen + 1}`);
    hadFocus.current = true;
    setPosition(chosen);
  }
  useLayoutEffect(() => {
    document.title = escapeInvisibleCharacters(failures[position]!.header.title);
    // Each failure gets a new view, which includes a new chooser.
    if (hadFocus.current) select.current!.focus();
    hadFocus.current = false;
  }, [position]);

  const chooser = failures.length > 1 && (
    <select
      ref={select}
      aria-label="Failure"
      value={position}
      onChange={({ currentTarget }) => choose(currentTarget.selectedIndex)}
    >
      {failures.map(({ run }, i) => (
        <option key={i} value={i}>{`${i + 1} of ${failures.length}: ${run.property}`}</option>
      ))}
    </select>
  );
  return <FailureView key={position} failure={failures[position]!} {...{ coverage, chooser }} />;
}

interface FailureProps extends Pick<TestPageData, "coverage"> {
  readonly failure: ShownFailure;
  readonly chooser: ComponentChild;
}

function FailureView({ failure, coverage, chooser }: FailureProps) {
  const { run, involvedMembers, header, command, setup, errorOutput } = failure;
  const timeline = useMemo(() => buildRunTimeline(run), [run]);
  const violations = useMemo(() => [explainRun(run, timeline, involvedMembers)], [run]);
  // A stuck cluster ends in many identical steps. The faults before them say more, so we open at the last one.
  const lastStep = timeline.steps.length - 1;
  const { causes } = violations[0]!;
  const opensAt = causes === undefined ? lastStep : (causes.at(-1)?.step?.index ?? 0);
  const playback = usePlayback(timeline, { opensAt });
  return (
    <ExecutionView
      {...{ timeline, violations, header, playback }}
      playsTo="end"
      tools={[chooser, <KeyHelp />]}
      menu={<button popovertarget="help">Keys (?)</button>}
      aside={[
        <Lines title="Messages during the last election timeout" lines={listLastMessages(run)} />,
        <Lines title="The adapter's error output" lines={errorOutput} />,
      ]}
      summary={[
        command !== undefined && [<h3>Replay</h3>, <CommandBlock command={command} />],
        <h3>Run</h3>,
        <Definitions texts={setup} />,
        !isEmptyObject(coverage) && [<h3>Search</h3>, <Definitions texts={coverage} />],
      ]}
    />
  );
}

const Lines = ({ title, lines }: { readonly title: string; readonly lines: readonly string[] }) =>
  lines.length > 0 && (
    <>
      <h2>{title}</h2>
      <div class="log-lines">
        {lines.map((line) => (
          <p>
            <code>{escapeInvisibleCharacters(line)}</code>
          </p>
        ))}
      </div>
    </>
  );

export const Definitions = ({ texts: all }: { readonly texts: LabeledTexts }) => (
  <dl class="definitions">
    {Object.entries(all).map(
      ([label, texts]) =>
        texts.length > 0 && [
          <dt>{label}</dt>,
          <dd>
            {texts.map((text) => (
              <div>
                <Prose text={text} />
              </div>
            ))}
          </dd>,
        ],
    )}
  </dl>
);
