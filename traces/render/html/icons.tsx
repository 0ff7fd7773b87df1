/** Defines the event icons, the term colors and the legend that explains them. */

import type { ComponentChildren } from "preact";

import type { TimelineEvent, TimelineEventKind } from "../timeline.ts";
import { DefinitionList } from "./page-helpers.tsx";

interface Icon {
  readonly label: string;
  /**
   * An SVG path that is centered on (0, 0) and about 16 px wide. Icons differ in shape so that
   * events can be distinguished without relying on color.
   */
  readonly path: string;
  readonly tone: "good" | "bad" | "plain";
}

const [flag, down, play] = ["M-6 9V-8L8 -3L-4 2V9Z", "M-8 -6H8L0 8Z", "M-6 -8L8 0L-6 8Z"];
const [triangle, diamond] = ["M0 -9L9 8H-9Z", "M0 -9L9 0L0 9L-9 0Z"];
const star = "M0 -9L2.6 -3.2L9 -2.6L4.2 1.6L5.7 8L0 4.6L-5.7 8L-4.2 1.6L-9 -2.6L-2.6 -3.2Z";
const cross = "M-8 -5L-5 -8L0 -3L5 -8L8 -5L3 0L8 5L5 8L0 3L-5 8L-8 5L-3 0Z";

/** The icon for each kind of event, in descending order of importance. */
const icons: Partial<Readonly<Record<TimelineEventKind, Icon>>> = {
  violated: { label: "violation", path: triangle, tone: "bad" },
  panicked: { label: "panic", path: triangle, tone: "bad" },
  deposed: { label: "step-down", path: down, tone: "bad" },
  lostQuorum: { label: "quorum lost", path: down, tone: "bad" },
  elected: { label: "elected", path: star, tone: "good" },
  falseLead: { label: "follows a non-leader", path: diamond, tone: "bad" },
  crash: { label: "crash", path: cross, tone: "bad" },
  cut: { label: "partition", path: cross, tone: "bad" },
  heal: { label: "partition healed", path: play, tone: "plain" },
  pause: { label: "paused", path: "M-7 -7H7V7H-7Z", tone: "bad" },
  resume: { label: "resumed", path: play, tone: "plain" },
  restarted: { label: "restart", path: play, tone: "plain" },
  starts: { label: "process start", path: play, tone: "plain" },
  campaign: { label: "campaign", path: flag, tone: "plain" },
  preCampaign: { label: "pre-vote", path: "M-5 0A5 5 0 0 0 5 0A5 5 0 0 0 -5 0Z", tone: "plain" },
};

/** The kinds of event that have an icon, most important first. */
export const eventKindsWithIcons = Object.keys(icons) as TimelineEventKind[];

/**
 * Returns the kinds of event that occur in `events` and have an icon, most important first and
 * without duplicates.
 */
export const listOccurringEventKindsWithIcons = (
  events: readonly TimelineEvent[],
): readonly TimelineEventKind[] =>
  eventKindsWithIcons.filter((kind) => events.some((event) => event.kind === kind));

export const getEventIconLabel = (kind: TimelineEventKind): string => icons[kind]?.label ?? "";

/** Draws an icon inside an existing SVG element. */
export function EventIconSvgView({
  kind,
  x,
  y,
}: {
  kind: TimelineEventKind;
  x: number;
  y: number;
}) {
  const { path, tone } = icons[kind] ?? { path: "", tone: "plain" };
  return (
    <g class={`event-icon ${tone}`} transform={`translate(${x} ${y})`} data-icon={kind}>
      <circle r="11" />
      <path d={path} transform="scale(0.72)" />
    </g>
  );
}

/** Draws an icon as a standalone SVG element. */
export function EventIcon({ kind }: { kind: TimelineEventKind }) {
  return (
    <svg viewBox="-12 -12 24 24" width="16" height="16" aria-hidden="true">
      <EventIconSvgView kind={kind} x={0} y={0} />
    </svg>
  );
}

/** Shows an icon with its label, for use in text. */
export function EventBadge({ kind }: { kind: TimelineEventKind }) {
  return (
    <span class={`chip ${icons[kind]?.tone}`}>
      <EventIcon kind={kind} />
      {getEventIconLabel(kind)}
    </span>
  );
}

/**
 * The colors that are assigned to terms in rotation. A test checks that consecutive colors remain
 * distinguishable with each type of color blindness.
 */
export const termColors = [
  "#0072b2",
  "#e69f00",
  "#009e73",
  "#cc79a7",
  "#d55e00",
  "#56b4e9",
] as const;

/**
 * The opacity, in percent, of the colored band that shows the term of a member that is not the
 * leader.
 */
export const followerBandOpacityPercent = 55;

/** Returns the CSS class that gives an element the color of a term. */
export const termCssClassOf = (term: number | null | undefined): string =>
  term == null ? "term-none" : `term-${term % termColors.length}`;

/** Returns the CSS rules for the classes that `termCssClassOf` returns. */
export const buildTermColorCss = (): string =>
  termColors
    .map(
      (color, i) =>
        `.term-${i}{--term:${color};--on-term:${i === 0 ? "#fff" : "#000"};` +
        `--band:color-mix(in srgb,${color} ${followerBandOpacityPercent}%,var(--background))}`,
    )
    .join("");

/** Shows a term number, or `children`, in the color of the term. */
export function TermBadge({
  term,
  children,
}: {
  term: number | undefined;
  children?: ComponentChildren;
}) {
  return <span class={`term-chip ${termCssClassOf(term)}`}>{children ?? term ?? "?"}</span>;
}

const legendEntries: readonly (readonly [meaning: string, shape: ComponentChildren])[] = [
  ["follower, colored and numbered by term", <rect class="band" x="9" width="14" height="18" />],
  ["leader", <rect class="band leader" x="9" width="14" height="18" />],
  ["candidate", <rect fill="url(#stripes)" x="9" width="14" height="18" />],
  ["lease active: vote requests are ignored", <path class="lead lease" d="M16 0V18" />],
  ["follows a member that was not elected", <path class="lead false" d="M16 0V18" />],
  ["message, colored by term", <path class="arrow" d="M1 9H30M24 4L30 9L24 14" />],
  ["ignored message", <path class="arrow ignored" d="M1 9H30M24 4L30 9L24 14" />],
  ["send time inferred, not logged", <circle class="inferred" cx="16" cy="9" r="3.5" />],
  ["lost message", <path class="arrow lost" d="M1 9H20M15 4L25 14M25 4L15 14" />],
];

const shortcuts = {
  "← →": "previous or next row",
  e: "show every step, or only events",
};

export function DiagramLegend() {
  return (
    <details>
      <summary>Legend and keyboard shortcuts</summary>
      <ul class="legend">
        {legendEntries.map(([meaning, shape]) => (
          <li key={meaning}>
            <svg class="term-0" viewBox="0 0 32 18" width="32" height="18" aria-hidden="true">
              {shape}
            </svg>
            {meaning}
          </li>
        ))}
        {eventKindsWithIcons.map((kind) => (
          <li key={kind}>
            <EventIcon kind={kind} /> {getEventIconLabel(kind)}
          </li>
        ))}
      </ul>
      <DefinitionList entries={shortcuts} />
    </details>
  );
}
