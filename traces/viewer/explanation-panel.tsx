/** The summary tab for logs: episodes, their causes with evidence, and recommended actions. */

import type { Cause, ExplainedEpisode, Explanation, ModelOdds } from "../explain/explanation.ts";
import { worstFirst } from "../explain/text.ts";
import { times } from "../trace/narrate.ts";
import type { Story } from "../trace/story.ts";
import { visible } from "./page-data.ts";
import { Facts, stepAddress } from "./shell.tsx";
import { Legend } from "./signs.tsx";

interface ExplanationProps {
  readonly explanation: Explanation;
  readonly story: Story;
}

const episodesShown = 3;

export function ExplanationPanel({ explanation, story }: ExplanationProps) {
  const steps: Steps = new Map(
    story.moments.flatMap(({ at, lines }) =>
      lines.map(({ place }) => [`${place?.file}:${place?.line}`, at]),
    ),
  );
  const { answer, checks, episodes, finding } = explanation;
  const isNamed = ({ number }: ExplainedEpisode): boolean => number === finding?.episode;
  const others = episodes.filter((episode) => !isNamed(episode)).toSorted(worstFirst);
  const byWeight = [...episodes.filter(isNamed), ...others];
  const [shown, rest] = [byWeight.slice(0, episodesShown), byWeight.slice(episodesShown)];
  const broken = checks.filter(({ holds }) => !holds);
  return (
    <>
      {answer.actions.length < 3 ? null : (
        <>
          <h2>Actions</h2>
          <ol>
            {answer.actions.map(({ kind, message }) => (
              <li key={kind}>{visible(message)}</li>
            ))}
          </ol>
        </>
      )}
      {shown.map((episode) => (
        <Episode key={episode.number} episode={episode} steps={steps} />
      ))}
      {rest.length === 0 ? null : (
        <details>
          <summary>{times(rest.length, "other episode")}</summary>
          {rest.map(({ number, began, message }) => (
            <Evidence key={number} message={message} place={began} steps={steps} />
          ))}
        </details>
      )}
      <h2>Safety</h2>
      {broken.length === 0 ? <p>The logs show no safety violation.</p> : null}
      {broken.map(({ name, description }) => (
        <p key={name} class="warning">{`${name} is violated: ${description}`}</p>
      ))}
      <h2>Settings</h2>
      <Facts facts={settingsOf(explanation)} />
      <Legend />
    </>
  );
}

function settingsOf({ settings, members }: Explanation): Readonly<Record<string, string>> {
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
    PreVote: preVote === null ? "unknown" : preVote ? "on" : "off",
  };
}

/** Maps "FILE:LINE" to the index of the step that contains the line. */
type Steps = ReadonlyMap<string, number>;

interface EpisodeProps {
  readonly episode: ExplainedEpisode;
  readonly steps: Steps;
}

function Episode({ episode, steps }: EpisodeProps) {
  const { message, began, causes, remedies } = episode;
  return (
    <section class="episode">
      <h2>{visible(message)}</h2>
      <Evidence message={`Trigger: ${began.message}`} place={began} steps={steps} />
      {causes.length === 0 ? null : <h3>Causes</h3>}
      {causes.map((cause, at) => (
        <CauseText key={at} cause={cause} steps={steps} />
      ))}
      {remedies.map(({ message: remedy, model }) =>
        model === null ? null : (
          <p key={remedy}>
            {visible(
              `${remedy} Recovery time in the model: ${oddsText(model.now)} before, ${oddsText(model.then)} after.`,
            )}
          </p>
        ),
      )}
    </section>
  );
}

function oddsText({ meanMs, p99Ms }: ModelOdds): string {
  const seconds = (ms: number | null): string =>
    ms === null ? "?" : `${(ms / 1000).toFixed(1)} s`;
  return `mean ${seconds(meanMs)} (p99 ${seconds(p99Ms)})`;
}

/** Longer lists of evidence start collapsed. */
const evidenceShown = 3;

function CauseText({
  cause: { message, evidence },
  steps,
}: {
  readonly cause: Cause;
  readonly steps: Steps;
}) {
  return (
    <div class="cause">
      <p>{visible(message)}</p>
      <details open={evidence.length <= evidenceShown}>
        <summary>{`Evidence: ${times(evidence.length, "line")}`}</summary>
        {evidence.map((evidence, at) => (
          <Evidence key={at} message={evidence.message} place={evidence} steps={steps} />
        ))}
      </details>
    </div>
  );
}

interface EvidenceProps {
  readonly message: string;
  readonly place: { readonly file: string; readonly line: number };
  readonly steps: Steps;
}

/** Shows a piece of evidence with its location, linked to its step if that is displayed. */
function Evidence({ message, place: { file, line }, steps }: EvidenceProps) {
  const at = steps.get(`${file}:${line}`);
  const link = at === undefined ? {} : { href: stepAddress(at) };
  return (
    <p>
      {visible(message)}{" "}
      <a class="place" title={visible(file)} {...link}>
        {visible(`${file.split("/").at(-1)}:${line}`)}
      </a>
    </p>
  );
}
