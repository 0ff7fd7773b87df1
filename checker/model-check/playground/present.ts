/**
 * Decides what a page shows for a position: the recorded trace, or the reader's own branch.
 *
 * As soon as the reader makes a move, the trace's claim no longer applies. So a branch gets a header of its
 * own, such as "What if: etcd-3.4, in a branch after step 14".
 */

import { describeRules, describeTraceConfiguration } from "#traces/render/configuration.ts";
import type { PageHeaderData } from "#traces/render/html/page-data.ts";
import {
  buildPageHeaderData,
  getTraceTimeline,
  type TracePageData,
} from "#traces/render/trace-page.ts";
import type { TraceTimeline } from "#traces/render/trace-timeline.ts";
import { endSentence } from "#traces/util/format.ts";
import type { Branch } from "./branch.ts";
import type { Position } from "./moves.ts";
import { presentBranch } from "./record.ts";
import { readSavedQuery } from "./save.ts";

export interface View {
  readonly isBranch: boolean;
  readonly data: TracePageData;
  readonly timeline: TraceTimeline;
  readonly header: PageHeaderData;
  /** A sentence for each violation in a branch, with the index of its step. */
  readonly violations: readonly { readonly step: number; readonly text: string }[];
}

/** The page of a trace shows that trace until the first move. A playground always shows a branch. */
export function presentPosition(embedded: TracePageData, position: Position | null): View {
  // A saved copy is not beside the other files of its report, so it names none of them.
  const isCopy = readSavedQuery() !== undefined;
  const page = isCopy
    ? { ...embedded, options: { ...embedded.options, links: [], jsonPath: undefined } }
    : embedded;

  if (position === null || (position.moves.length === 0 && !isPlayground(page))) {
    const [timeline, header] = [getTraceTimeline(page.trace), buildPageHeaderData(page)];
    return { isBranch: false, data: page, timeline, header, violations: [] };
  }

  const { trace, timeline, violations } = presentBranch(position.branch);
  const data = { ...page, trace, violations, switches: listSwitches(position.branch) };
  return {
    isBranch: true,
    data,
    timeline,
    header: buildBranchHeader(data, position.branch),
    violations: violations.map(({ claim, reason }) => {
      const number = claim.step ?? 0;
      return {
        step: number - 1,
        text: `Step ${number} violates ${claim.property}: ${endSentence(reason)}`,
      };
    }),
  };
}

const listSwitches = ({ stages }: Branch) =>
  stages
    .filter(({ change }) => change === "variant")
    .map(({ from, setup: { variant } }) => ({
      after: from,
      rules: describeRules({ variant: variant.name, rules: variant.rules }),
    }));

const isPlayground = ({ options }: TracePageData): boolean => options?.starts !== undefined;

function buildBranchHeader(data: TracePageData, { stages, shared }: Branch): PageHeaderData {
  const variants = stages
    .filter(({ change }) => change !== "network")
    .map(({ setup }) => setup.variant.name)
    .join(", then ");
  const { Network, Clocks } = describeTraceConfiguration(data.trace);
  const common = {
    ...buildPageHeaderData(data),
    subtitle: `Network: ${Network}. Clocks: ${Clocks}.`,
  };

  if (isPlayground(data)) return { ...common, title: `Playground: ${variants}`, paragraphs: [] };
  return {
    ...common,
    title: `What if: ${variants}, in a branch after step ${shared}`,
    paragraphs: ["No step violates a built-in safety invariant."],
  };
}
