/** Shows the failures of a search in the viewer, one at a time. This runs in the browser. */

import { isEmptyObject } from "es-toolkit";
import type { ComponentChild } from "preact";
import { useMemo, useState } from "preact/hooks";

import type { InvolvedMember } from "#traces/format/involved-member.ts";
import { ExecutionView } from "#traces/render/html/execution-viewer.tsx";
import { KeyHelp } from "#traces/render/html/key-help.tsx";
import { escapeInvisibleCharacters, type PageHeaderData } from "#traces/render/html/page-data.ts";
import { CommandBlock, Prose } from "#traces/render/html/page-helpers.tsx";
import { usePlayback } from "#traces/render/html/playback.ts";
import { listLastMessages } from "./timeline/diagnose.ts";
import { explainRun } from "./timeline/explain.ts";
import { buildRunTimeline } from "./timeline/from-run.ts";
import type { ShownRun } from "./timeline/steps.ts";

type LabeledTexts = Readonly<Record<string, readonly string[]>>;

/** All that the page of a search embeds. */
export interface TestPageData {
  readonly failures: readonly ShownFailure[];
  /** What the search has covered, as texts under their labels. */
  readonly coverage: LabeledTexts;
}

export interface ShownFailure {
  readonly run: ShownRun;
  readonly involvedMembers: readonly InvolvedMember[];
  readonly header: PageHeaderData;
  /** The command that repeats it, if its run was saved. */
  readonly command: string | undefined;
  /** The options of the library, and the like, under their labels. */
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
  function choose(chosen: number): void {
    history.replaceState(null, "", `?${failureParameter}=${chosen + 1}`);
    setPosition(chosen);
  }
  const chooser = failures.length > 1 && (
    <select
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
  const playback = usePlayback(timeline, { opensAt: timeline.steps.length - 1 });
  const isAtEnd = playback.step === timeline.steps.length - 1;
  return (
    <ExecutionView
      {...{ timeline, violations, header, playback }}
      playsTo="end"
      tools={[chooser, <KeyHelp />]}
      menu={<button popovertarget="help">Keys (?)</button>}
      aside={
        isAtEnd && [
          <Lines title="In the last election timeout" lines={listLastMessages(run)} />,
          <Lines title="The adapter's last words" lines={errorOutput} />,
        ]
      }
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
      <h3>{title}</h3>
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
