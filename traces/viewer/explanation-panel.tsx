/** The explanation beside the steps: what happened, which lines show it, and what helps. */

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
          <h2>What to do</h2>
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
          <summary>{times(rest.length, "lesser episode")}</summary>
          {rest.map(({ number, began, message }) => (
            <Evidence key={number} message={message} place={began} steps={steps} />
          ))}
        </details>
      )}
      <h2>Safety</h2>
      {broken.length === 0 ? <p>Every check of the history holds.</p> : null}
      {broken.map(({ name, description }) => (
        <p key={name} class="warning">{`${name} does not hold: ${description}`}</p>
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
        `${id}, ${version === null ? "of an unknown version" : `version ${version}`}`,
      ]),
    ),
    heartbeat: ms(heartbeatMs),
    "election timeout": ms(electionMs),
    "pre-vote": preVote === null ? "unknown" : preVote ? "on" : "off",
  };
}

/** The step of a log line, by the line's place. */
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
      <Evidence message={`It began: ${began.message}`} place={began} steps={steps} />
      {causes.length === 0 ? null : <h3>Why</h3>}
      {causes.map((cause, at) => (
        <CauseText key={at} cause={cause} steps={steps} />
      ))}
      {remedies.map(({ message: remedy, model }) =>
        model === null ? null : (
          <p key={remedy}>
            {visible(
              `${remedy} By the model: ${oddsText(model.now)} as it was, ${oddsText(model.then)} then.`,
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
  return `${seconds(meanMs)} on average (99 %: ${seconds(p99Ms)})`;
}

/** Further ones are folded. */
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

/** With its place in the log, as a link to its step if there is one. */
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
