/** Places the text labels of the sequence diagram without overlap. All lengths are in pixels. */

import { compact, words } from "es-toolkit";

import { escapeInvisibleCharacters } from "./page-data.ts";

interface Point {
  readonly x: number;
  readonly y: number;
}

/** A rectangle whose center is at (`x`, `y`). */
export interface BoundingBox extends Point {
  readonly width: number;
  readonly height: number;
}

export interface DiagramLabel {
  readonly text: string;
  /** Takes the place of a text for which there is no room. */
  readonly shortText?: string | undefined;
  /** The space-separated CSS classes of the label. */
  readonly className: string;
  /** The possible positions of the label's center, in order of preference. */
  readonly candidates: readonly Point[];
}

/**
 * Upper bounds on the size of a character in the 10 px monospace font that page.css uses for
 * labels.
 */
const characterWidth = 6.2;
const lineHeight = 14;

export const measureLabel = (text: string): number => text.length * characterWidth + 3;

/** Returns the initials of a label of several words, such as "AER" for "AppendEntriesReply". */
export function abbreviateLabel(label: string): string | undefined {
  const initials = words(label).map(([initial]) => initial!.toUpperCase());
  return initials.length > 1 ? escapeInvisibleCharacters(initials.join("")) : undefined;
}

/**
 * Places each label at its first candidate position that is within the diagram's width and overlaps
 * no obstacle or earlier label. A label without such a position is omitted.
 */
export function placeLabelsWithoutOverlap(
  labels: readonly DiagramLabel[],
  obstacles: readonly BoundingBox[],
  diagramWidth: number,
): readonly (DiagramLabel & Point)[] {
  const occupied = [...obstacles];
  const isFree = (box: BoundingBox): boolean =>
    box.x >= box.width / 2 &&
    box.x + box.width / 2 <= diagramWidth &&
    !occupied.some((other) => overlaps(box, other));
  const placed: (DiagramLabel & Point)[] = [];
  for (const label of labels) {
    const box = compact([label.text, label.shortText])
      .flatMap((text) =>
        label.candidates.map((center) => ({
          ...center,
          text,
          width: measureLabel(text),
          height: lineHeight,
        })),
      )
      .find(isFree);
    if (box === undefined) continue;
    occupied.push(box);
    placed.push({ ...label, text: box.text, x: box.x, y: box.y });
  }
  return placed;
}

const overlaps = (a: BoundingBox, b: BoundingBox): boolean =>
  2 * Math.abs(a.y - b.y) < a.height + b.height && 2 * Math.abs(a.x - b.x) < a.width + b.width;
