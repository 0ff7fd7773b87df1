/**
 * Renders the Summary tab for a log diagnosis. It shows the recommended actions and each episode (a
 * period without a leader) with its causes and supporting log lines.
 */

import type {
  ExplainedCause,
  ExplainedEpisode,
  Explanation,
  RecoveryTimeEstimate,
} from "../schema/explanation.ts";
import { compareEpisodesBySeverity } from "../logs/diagnosis/render.ts";
import { formatCountWithNoun } from "../util/format.ts";
import type { ExecutionTimeline } from "../timeline/timeline.ts";
import { escapeInvisibleCharacters } from "./page-data.ts";
import { DefinitionList, formatStepUrlHash } from "./page-helpers.tsx";
import { DiagramLegend } from "./icons.tsx";

interface ExplanationProps {
  readonly explanation: Explanation;
  readonly timeline: ExecutionTimeline;
}

const maxExpandedEpisodes = 3;

/**
 * Renders the diagnosis. The episode that contains the root cause comes first, and the others
 * follow in order of severity. Only the first few are expanded.
 */
export function LogDiagnosisPanel({ explanation, timeline }: ExplanationProps) {
  const steps: StepsByLocation = new Map(
    timeline.steps.flatMap(({ index, lines }) =>
      lines.map(({ location }) => [`${location?.file}:${location?.line}`, index]),
    ),
  );
  const { answer, checks, episodes, finding } = explanation;
  const isMain = ({ number }: ExplainedEpisode): boolean => number === finding?.episode;
  const others = episodes.filter((episode) => !isMain(episode)).toSorted(compareEpisodesBySeverity);
  const ranked = [...episodes.filter(isMain), ...others];
  const [expanded, collapsed] = [
    ranked.slice(0, maxExpandedEpisodes),
    ranked.slice(maxExpandedEpisodes),
  ];
  const violated = checks.filter(({ holds }) => !holds);
  return (
    <>
      {/* If there are at most two actions, the page header already shows them. */}
      {answer.actions.length < 3 ? null : (
        <>
          <h2>Actions</h2>
          <ol>
            {answer.actions.map(({ kind, message }) => (
              <li key={kind}>{escapeInvisibleCharacters(message)}</li>
            ))}
          </ol>
        </>
      )}
      {expanded.map((episode) => (
        <Episode key={episode.number} episode={episode} steps={steps} />
      ))}
      {collapsed.length === 0 ? null : (
        <details>
          <summary>{formatCountWithNoun(collapsed.length, "other episode")}</summary>
          {collapsed.map(({ number, began, message }) => (
            <Evidence key={number} message={message} location={began} steps={steps} />
          ))}
        </details>
      )}
      <h2>Safety</h2>
      {violated.length === 0 ? <p>The logs do not show any safety violations.</p> : null}
      {violated.map(({ name, description }) => (
        <p key={name} class="warning">
          {escapeInvisibleCharacters(`${name} is violated: ${description}`)}
        </p>
      ))}
      <h2>Settings</h2>
      <DefinitionList entries={describeSettings(explanation)} />
      <DiagramLegend />
    </>
  );
}

function describeSettings({ settings, members }: Explanation): Readonly<Record<string, string>> {
  const { heartbeatMs, electionMs, preVote } = settings;
  const ms = (value: number | null): string => (value === null ? "unknown" : `${value} ms`);
  return {
    ...Object.fromEntries(
      members.map(({ name, id, version }) => [
        name,
        `${id}, ${version === null ? "version unknown" : `version ${version}`}`,
      ]),
    ),
    heartbeat: ms(heartbeatMs),
    "election timeout": ms(electionMs),
    PreVote: formatSwitch(preVote),
  };
}

function formatSwitch(isOn: boolean | null): string {
  if (isOn === null) return "unknown";
  return isOn ? "on" : "off";
}

/** Maps "FILE:LINE" to the index of the step that contains the line. */
type StepsByLocation = ReadonlyMap<string, number>;

interface EpisodeProps {
  readonly episode: ExplainedEpisode;
  readonly steps: StepsByLocation;
}

function Episode({ episode, steps }: EpisodeProps) {
  const { message, began, causes, remedies } = episode;
  return (
    <section class="episode">
      <h2>{escapeInvisibleCharacters(message)}</h2>
      <Evidence message={`Trigger: ${began.message}`} location={began} steps={steps} />
      {causes.length === 0 ? null : <h3>Causes</h3>}
      {causes.map((cause, i) => (
        <CauseText key={i} cause={cause} steps={steps} />
      ))}
      {remedies.map(({ message: remedy, model }) =>
        model === null ? null : (
          <p key={remedy}>
            {escapeInvisibleCharacters(
              `${remedy} In the model, the recovery time is ${formatOdds(model.before)} before this change and ${formatOdds(model.after)} after it.`,
            )}
          </p>
        ),
      )}
    </section>
  );
}

function formatOdds({ meanMs, p99Ms }: RecoveryTimeEstimate): string {
  const seconds = (ms: number | null): string =>
    ms === null ? "unknown" : `${(ms / 1000).toFixed(1)} s`;
  return `${seconds(meanMs)}${meanMs === null ? "" : " on average"} (99th percentile: ${seconds(p99Ms)})`;
}

/**
 * A list of evidence with more lines than this is initially collapsed.
 */
const maxExpandedEvidence = 3;

function CauseText({
  cause: { message, evidence },
  steps,
}: {
  readonly cause: ExplainedCause;
  readonly steps: StepsByLocation;
}) {
  return (
    <div class="cause">
      <p>{escapeInvisibleCharacters(message)}</p>
      <details open={evidence.length <= maxExpandedEvidence}>
        <summary>{`Evidence: ${formatCountWithNoun(evidence.length, "line")}`}</summary>
        {evidence.map((line, i) => (
          <Evidence key={i} message={line.message} location={line} steps={steps} />
        ))}
      </details>
    </div>
  );
}

interface EvidenceProps {
  readonly message: string;
  readonly location: { readonly file: string; readonly line: number };
  readonly steps: StepsByLocation;
}

/**
 * Renders a piece of evidence and the location of its log line. The location is a link if the
 * timeline has a step for that line.
 */
function Evidence({ message, location: { file, line }, steps }: EvidenceProps) {
  const index = steps.get(`${file}:${line}`);
  const link = index === undefined ? {} : { href: formatStepUrlHash(index) };
  return (
    <p>
      {escapeInvisibleCharacters(message)}{" "}
      <a class="location" title={escapeInvisibleCharacters(file)} {...link}>
        {escapeInvisibleCharacters(`${file.split("/").at(-1)}:${line}`)}
      </a>
    </p>
  );
}
