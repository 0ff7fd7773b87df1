/**
 * The keys of the moves, and the help, which lists them.
 *
 * A key has no handler of its own. It presses the first control that {@link withKey} has marked, so it
 * always does what a click would do, even if that is only to say why a move is impossible.
 */

import { useState } from "preact/hooks";

import { KeyHelp } from "#traces/render/html/key-help.tsx";
import { useKeyboardShortcuts } from "#traces/render/html/page-helpers.tsx";

const shortcuts = {
  timeOut: { key: "t", text: "The member times out" },
  crash: { key: "c", text: "The member crashes, or restarts" },
  isolate: { key: "x", text: "The member is isolated, or reconnects" },
  write: { key: "r", text: "The member receives a client's write" },
  deliverOne: { key: "a", text: "The member's next message arrives" },
  loseOne: { key: "l", text: "The member's next message is lost" },
  mark: { key: "m", text: "Mark the member for a partition" },
  partition: { key: "p", text: "Split the marked members off from the others" },
  heal: { key: "h", text: "Heal every link" },
  deliverAll: { key: "d", text: "Deliver everything" },
  nextSlide: { key: "n", text: "Next step of the lesson" },
  compare: { key: "s", text: "Compare many runs, with and without PreVote" },
  preVote: { key: "v", text: "Turn PreVote on or off" },
  goToStep: { key: "g", text: "Go to a step by its number" },
  undo: { key: "u", text: "Undo a move" },
  redo: { key: "U", text: "Redo what Undo took back" },
};

export type Shortcut = keyof typeof shortcuts;

/**
 * Returns the attributes of a control that has a key.
 *
 * @param isActive - False in the menu of a member to which the keys do not apply at present.
 */
export function withKey(shortcut: Shortcut, isActive = true) {
  const { key, text } = shortcuts[shortcut];
  return { title: `${text} (${key})`, "aria-keyshortcuts": isActive ? key : undefined };
}

/** The member to which the keys apply. It is the first until the reader types another's digit. */
export interface KeyTarget {
  readonly id: number;
  readonly isChosenByReader: boolean;
}

/** Binds the keys of the moves, and the digits that choose among the members with these names. */
export function useMoveKeys(names: readonly string[], say: (text: string) => void): KeyTarget {
  const [chosen, setChosen] = useState<number | null>(null);
  // The reader may have chosen a member in a lesson with a larger cluster.
  const isChosenByReader = chosen !== null && chosen <= names.length;
  const target = { id: isChosenByReader ? chosen : 1, isChosenByReader };

  function press(key: string): void {
    const control = document.querySelector<HTMLElement>(`[aria-keyshortcuts="${key}"]`);
    if (control instanceof HTMLInputElement && control.type === "number") control.select();
    else if (control !== null) control.click();
    // Only a message that can arrive has buttons.
    else if (key === shortcuts.deliverOne.key || key === shortcuts.loseOne.key)
      say(`No message can arrive at ${names[target.id - 1]}.`);
  }

  const handlers: Record<string, () => void> = {};
  for (const { key } of Object.values(shortcuts)) handlers[key] = () => press(key);
  for (const i of names.keys()) handlers[i + 1] = () => setChosen(i + 1);
  useKeyboardShortcuts(handlers);
  return target;
}

const moveKeys = [
  { key: "1–7", text: "Choose and underline the member, from the left" },
  ...Object.values(shortcuts),
];

export const Help = () => (
  <KeyHelp keys={moveKeys}>
    <p>
      Each step of a branch is checked against the built-in safety invariants, and no other
      property. If the network forbids a move, it is widened as far as the move needs.
    </p>
  </KeyHelp>
);
