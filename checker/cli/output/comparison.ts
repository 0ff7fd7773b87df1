/** Formats a comparison, of `check` or of `sweep`: one table, and what its cells rest on. */

import { compact, difference, intersection, uniq, uniqBy } from "es-toolkit";

import { findVerdict } from "#checker/plan/evidence.ts";
import { identifyPropertyTopic, type Topic, type VariantSummary } from "#checker/plan/summary.ts";
import {
  countSearchedStates,
  isTimedSample,
  type SearchedResult,
  type TaskResult,
} from "#checker/plan/task-result.ts";
import { decideVerdict } from "#checker/plan/verdict.ts";
import { labelSeparator, summarySeparator, type CheckReport } from "#checker/reports/check.ts";
import { formatEstimatedTime } from "#checker/reports/estimate.ts";
import {
  endSentence,
  formatList,
  formatWithThousandsSeparators,
  wrapText,
} from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { formatBaseComparisons } from "./base-comparison.ts";
import { explainCulprit, nameRows } from "./headline.ts";
import {
  describeCollisions,
  describeEvidence,
  formatAssumptions,
  listQualifications,
  notePowerLosses,
} from "./result-text.ts";
import {
  describeTopic,
  formatFooter,
  hasEvidence,
  isFruitlessSample,
  listNotes,
  listOmissions,
  selectShown,
  survivesFaults,
} from "./topic-text.ts";
import { formatSplitTable, type VerdictCell } from "./table.ts";

/** A check, and the report that has its searches. The checks of a sweep that have one name share a row. */
export type ComparedCheck = VariantSummary & { readonly report: CheckReport };

export interface ComparisonCell extends VerdictCell {
  /** The result that the cell shows. It is absent if the property was not checked. */
  readonly result?: TaskResult;
}

const getTitle = ({ kind, title }: Topic): string => (kind === "safety" ? "Safety" : title);

/** Returns the table as data. The samples that found nothing have no column. */
export function tabulateComparison(checks: readonly VariantSummary[]) {
  const all = checks.flatMap(({ topics }) => topics).filter(hasEvidence);
  const columns = uniqBy(
    all.filter(({ kind }) => kind !== "samples"),
    ({ id }) => id,
  );
  const rows = [...groupToMap(checks, ({ name }) => name)].map(([label, group]) => {
    const topics = group.flatMap((check) => check.topics);
    return { label, cells: columns.map(({ id }) => selectCell(topics, id)) };
  });
  return { titles: columns.map(getTitle), rows };
}

/** Without these conditions a verdict would claim too much, so they stand in its cell. */
const listConditions = (result: TaskResult): string[] =>
  compact([describeCollisions(result), ...notePowerLosses(result)]);

/** If several checks of a row have a column, its cell shows the worst result. */
function selectCell(topics: readonly Topic[], columnId: string): ComparisonCell {
  let own = topics.filter(({ id }) => id === columnId);
  if (own.length === 0)
    own = topics.filter(
      ({ kind, results }) =>
        kind === "samples" &&
        results.some(({ property }) => identifyPropertyTopic(property) === columnId),
    );
  const answered = own.filter(findVerdict);
  const { culprit } = decideVerdict(answered.map(({ evidence }) => evidence[0]!));
  const topic = answered.find(({ evidence }) => evidence[0] === culprit) ?? answered.at(-1);
  if (topic === undefined) return { text: own.length > 0 ? "not checked" : "-" };
  const result = topic.evidence[0]!;
  if (result.verdict !== "estimated" || result.recovery!.atLeast.length > 0) {
    const { text, verdict } = describeTopic(topic);
    return { text: [text, ...listConditions(result)].join("; "), verdict, result };
  }
  const { meanMs, p99Ms } = result.recovery!;
  return { text: [meanMs, p99Ms].map((ms) => formatEstimatedTime(ms, 2)).join(" / "), result };
}

/** Returns the paragraphs that follow the answer. */
export function formatComparison(checks: readonly ComparedCheck[]): string[][] {
  const topics = checks.flatMap((check) => check.topics);
  const cited = topics.flatMap((topic) => (survivesFaults(topic) ? topic.results : topic.evidence));
  // The answer says all about a livelock in the scenario. Of other equal outcomes, one is explained.
  const culprits = uniqBy(
    compact(checks.map(({ culprit }) => culprit)),
    ({ property, verdict, taskId }) => [property, verdict, taskId].join(),
  ).filter(({ cause, task }) => cause !== "livelock" || task?.kind !== "scenario");
  return [
    [...formatTable(checks), ...formatAssumptions(cited)],
    culprits.flatMap((each) => wrapText(endSentence(explainCulprit(each)), "", "  ")),
    ...uniq(checks.map(({ report }) => report)).flatMap((each) =>
      formatBaseComparisons(each, true),
    ),
    Object.entries(describeComparison(checks)).flatMap((section) => formatFooter(...section)),
  ];
}

function formatTable(checks: readonly VariantSummary[]): string[] {
  const { titles, rows } = tabulateComparison(checks);
  if (titles.length === 0) return [];
  // A title takes two lines, so that the usual ones fit in 80 columns.
  const split = titles.map((title) => {
    if (title === "RecoveryTime") return [title, "mean / 99 %"];
    return /^([A-Z][a-z]{3,})(?: |(?=[A-Z]))(.{6,})$/.exec(title)?.slice(1) ?? ["", title];
  });
  const [head, second] = [0, 1].map((line) => ["", ...split.map((lines) => lines[line]!)]);
  // For the same reason, a row shows only the end of its label, and the rest stands above it.
  let labels = rows.map(({ label }) => label.split(labelSeparator));
  if (labels.some(({ length }) => length !== labels[0]!.length))
    labels = rows.map(({ label }) => [label]);
  const groups = labels.map((parts) => parts.slice(0, -1).join(labelSeparator));
  const body = rows.flatMap(({ cells }, i) => {
    const row = [`  ${labels[i]!.at(-1)}`, ...cells];
    const beginsGroup = groups[i] !== groups[i - 1] && groups.some((each) => each !== groups[0]);
    return beginsGroup ? [[groups[i]!], row] : [row];
  });
  const lines = formatSplitTable({ head: head!, rows: [second!, ...body] }, 1);
  return lines[0] === "" ? lines.slice(1) : lines;
}

/** Returns what the cells rest on, as lists of phrases under their titles. */
export function describeComparison(checks: readonly ComparedCheck[]): Record<string, string[]> {
  const topics = checks.flatMap((check) => check.topics).filter(findVerdict);
  // What holds on a milder network is not what a cell shows.
  const shown = topics.flatMap((topic) =>
    selectShown(topic)
      .filter(({ task }, i) => i === 0 || !task.without)
      .map((result) => ({ ...result, title: getTitle(topic) })),
  );
  const inScenario = shown.filter(({ task }) => task.kind === "scenario");
  const name = (some: readonly { variant: string }[]) =>
    formatList(
      nameRows(
        some.map(({ variant }) => variant),
        checks,
      ),
    );
  const everyRow = name(checks.map((check) => ({ variant: check.name })));
  /** Says each text once, after the columns and rows to which it applies. */
  const attribute = (entries: readonly { variant: string; title?: string; text: string }[]) =>
    [...groupToMap(entries, ({ text }) => text)].flatMap(([text, group]) => {
      const columns = [...groupToMap(group, ({ title }) => title)];
      return [...groupToMap(columns, ([, cells]) => name(cells))].map(([names, same]) => {
        const titles = formatList(compact(same.map(([title]) => title)));
        const subject = compact([titles, names !== everyRow && names]).join(" of ");
        return compact([subject, text]).join(": ");
      });
    });
  /** Lists the bounds of a result, apart from those of its row's scenario. */
  const listOwnBounds = (result: SearchedResult) =>
    difference(
      listBounds(result),
      inScenario.filter(({ variant }) => variant === result.variant).flatMap(listBounds),
    );
  const proofs = shown.filter(
    ({ verdict, basis }) => verdict === "holds" && basis.kind === "proof",
  );
  const sampled = topics.filter(
    (topic) => survivesFaults(topic) || isFruitlessSample(topic.evidence[0]!),
  );
  const simulations = shown.filter(({ task }) => task.kind === "latency");
  const notes = checks.flatMap(({ topics, culprit, report }) =>
    topics.filter(hasEvidence).flatMap((topic) => listNotes(topic, culprit, report)),
  );
  const remarks = shown.flatMap((each) =>
    difference(listQualifications(each), listConditions(each)).map((text) => ({ ...each, text })),
  );
  const scenarios = nameScenarios([...inScenario, ...simulations]);
  return {
    Checked: [
      ...attribute(separateSharedBounds(inScenario, (each) => [scenarios, ...listBounds(each)])),
      ...attribute(
        inScenario.filter(isSearched).map(({ variant, title }) => {
          const isWholeRow = inScenario.every(
            (each) => each.variant !== variant || each.verdict !== "unknown",
          );
          return { variant, ...(!isWholeRow && { title }), text: "every interleaving" };
        }),
      ).map((text, _, all) =>
        all.length > 1 ? text : `${text} (${formatStates(checks)} states in all searches)`,
      ),
    ],
    Proved: attribute(
      proofs.map((each) => {
        const where =
          each.task.kind === "scenario" ? "in the scenario" : describeEvidence(each, "");
        return {
          ...each,
          text: [where, ...listOwnBounds(each), ...notePowerLosses(each)].join(summarySeparator),
        };
      }),
    ),
    Tested: attribute(
      sampled.map((topic) => {
        const { text, bases } = describeTopic(topic);
        bases.push(...topic.evidence.filter(isTimedSample).flatMap(listBounds));
        return {
          variant: topic.evidence[0]!.variant,
          title: getTitle(topic),
          text: `${text} ${bases.join("; ")}`,
        };
      }),
    ),
    Times: attribute(
      separateSharedBounds(simulations, (each) => [
        "simulated",
        ...(inScenario.length > 0 ? [] : [scenarios]),
        ...listOwnBounds(each),
      ]),
    ),
    Omitted: attribute(checks.flatMap(listOmissions)),
    Note: attribute([...remarks, ...notes]),
  };
}

function nameScenarios(results: readonly SearchedResult[]): string {
  const names = uniq(results.map(({ task }) => task.label));
  if (names.length > maxDetailedRows) return `${names.length} scenarios, such as ${names[0]}`;
  return `the scenario${names.length > 1 ? "s" : ""} ${formatList(names)}`;
}

const listBounds = ({ task }: SearchedResult): readonly string[] => task.assumptions.brief;

/** A footer has a phrase for each of this many rows at most. */
const maxDetailedRows = 6;

/** Returns for each result the bounds that all of them have, and then its other bounds. */
function separateSharedBounds(
  results: readonly SearchedResult[],
  list: (result: SearchedResult) => string[],
) {
  if (results.length === 0) return [];
  const shared = results.map(list).reduce(intersection);
  const describe = (select: typeof list) =>
    results
      .map((each) => ({ variant: each.variant, text: select(each).join(summarySeparator) }))
      .filter(({ text }) => text !== "");
  const own = describe((each) => difference(list(each), shared));
  if (uniqBy(own, ({ text }) => text).length > maxDetailedRows)
    return describe(() => [...shared, "--json has the other bounds of each row"]);
  return [...describe(() => shared), ...own];
}

/** Tests whether a search has covered the whole scenario of a row. */
const isSearched = ({ task, basis, verdict }: TaskResult): boolean =>
  task?.kind === "scenario" &&
  !task.without &&
  basis?.kind === "exhaustive" &&
  !basis.isPartial &&
  verdict !== "unknown";

function formatStates(checks: readonly ComparedCheck[]): string {
  const counts = compact(
    checks.map(({ results, report }) =>
      countSearchedStates({ ...report, results: results.filter(isSearched) }),
    ),
  );
  return counts.length > maxDetailedRows
    ? `up to ${formatWithThousandsSeparators(Math.max(...counts))}`
    : formatList(counts.map(formatWithThousandsSeparators));
}
