/**
 * Renders the legend below the sequence diagram.
 *
 * The diagram has over twenty kinds of shape, and a legend of all of them would fill a phone's screen.
 * So it lists only those that are in view, and changes as the reader scrolls.
 */

import { uniq } from "es-toolkit";
import { useLayoutEffect, useState } from "preact/hooks";

import type { ExecutionTimeline } from "#traces/render/timeline.ts";
import { listOccurringEventKindsWithIcons, renderIconLegendItem } from "./icons.tsx";
import { abbreviateLabel } from "./label-layout.ts";
import { escapeInvisibleCharacters } from "./page-data.ts";

const [band, line, arrow] = ["M5 0h14v16H5Z", "M12 0V16", "M1 8H22M17 4L22 8L17 12"];

type Shape = readonly [meaning: string, css: string, path: string, selector?: string];

/** The shapes of the diagram. Each is found by its CSS classes, unless it has a selector. */
const shapes: readonly Shape[] = [
  ["follower (each term has a color)", "band follower", band],
  ["learner (○)", "band learner", band],
  ["candidate", "striped", band],
  ["leader (★)", "band leader", band],
  ["down", "down", line],
  ["links cut", "wall", line],
  ["knows a leader", "lead", line, "[class=lead]"],
  ["lease: ignores vote requests", "lead lease", line],
  ["its leader was not elected", "lead false", line],
  ["message", "arrow", arrow],
  ["routine", "arrow routine", arrow],
  ["granted", "arrow granted", "M1 8H15M15 4L22 8L15 12Z"],
  ["in flight", "arrow inFlight", arrow],
  ["rejected", "arrow rejected", "M1 8H21M21 1V15"],
  ["ignored", "arrow ignored", arrow],
  ["lost", "arrow lost", "M1 8H18M14 4L22 12M22 4L14 12", ".lost, .dropped"],
  ["messages that repeat", "idle", "M0 2h24v12H0Z"],
  ["ticks lost to a reset", "undone", "M0 8h24"],
  ["elapsed ticks", "elapsed", "M0 6h24v4H0Z"],
  ["timeout range", "timeout", "M0 4h24v8H0Z"],
  ["votes: ✓ granted, ✗ rejected, · pending", "ballots", ""],
];

/** Lists the matching elements in the visible part of the step list. */
function listElementsInView(selector: string): Element[] {
  const list = document.querySelector(".timeline")!;
  const heads = list.querySelector(".lane-heads")!;
  const [top, bottom] = [heads, list].map((each) => each.getBoundingClientRect().bottom);
  return [...list.querySelectorAll(selector)].filter((element) => {
    const box = element.getBoundingClientRect();
    return heads.contains(element) || (box.bottom > top! && box.top < bottom!);
  });
}

/** Explains the symbols that are in view, and the icons of all events, which the overview shows too. */
export function DiagramLegend({ timeline }: { readonly timeline: ExecutionTimeline }) {
  const kinds = listOccurringEventKindsWithIcons(timeline.steps.flatMap(({ events }) => events));
  const [shownShapes, setShapes] = useState<readonly Shape[]>([]);
  const [shownLabels, setLabels] = useState<readonly string[]>([]);
  useLayoutEffect(() => {
    const isInView = ([, css, , selector]: Shape): boolean =>
      listElementsInView(selector ?? `.${css.replace(" ", ".")}`).length > 0;
    function update(): void {
      setShapes(shapes.filter(isInView));
      setLabels(uniq(listElementsInView(".label.message").map(({ textContent }) => textContent)));
    }
    const list = document.querySelector(".timeline")!;
    new MutationObserver(update).observe(list, { subtree: true, attributes: true });
    new ResizeObserver(update).observe(list);
    list.addEventListener("scroll", update);
  }, []);
  return (
    <ul class="legend" tabIndex={0} aria-label="Legend">
      {explainAbbreviations(shownLabels, timeline).map((text) => (
        <li key={text}>{text}</li>
      ))}
      {shownShapes.map(([meaning, css, path]) => (
        <li key={meaning}>
          <svg width={path === "" ? 0 : 24} height="16" aria-hidden="true">
            <path class={css} d={path} />
          </svg>
          {meaning}
        </li>
      ))}
      {kinds.map(renderIconLegendItem)}
    </ul>
  );
}

/** Returns a text such as "VR: VoteRequest or VoteReply" for each of the labels that is an abbreviation. */
function explainAbbreviations(labels: readonly string[], { arrows }: ExecutionTimeline): string[] {
  const fullLabels = Map.groupBy(uniq(arrows.map(({ label }) => label)), abbreviateLabel);
  return labels.flatMap((label) => {
    const meanings = fullLabels.get(label)?.join(" or ");
    return meanings === undefined ? [] : `${label}: ${escapeInvisibleCharacters(meanings)}`;
  });
}
