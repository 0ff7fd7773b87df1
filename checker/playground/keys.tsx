/** The keys of the moves, and the help, which lists them. */

import { useRef } from "preact/hooks";

import { useKeyboardShortcuts } from "#traces/render/html/page-helpers.tsx";

/** A key presses the first control that {@link withKey} has given it. */
export const moveKeys = {
  t: "The member times out",
  c: "The member crashes, or restarts",
  x: "The member is cut off, or reconnects",
  r: "The member gets a request to write",
  a: "The member's next message arrives",
  l: "The member's next message is lost",
  m: "Mark the member for a partition",
  p: "Split the marked members off from the others",
  h: "Heal every link",
  d: "Deliver everything",
  n: "Next step of the lesson",
  s: "Compare many runs, with and without PreVote",
  v: "Turn PreVote on or off",
  g: "Go to a step by its number",
  u: "Undo a move",
};

/** Returns the attributes of a control that has a key. That of another member is not active. */
export const withKey = (key: keyof typeof moveKeys, isActive = true) => ({
  title: `${moveKeys[key]} (${key})`,
  ...(isActive && { "aria-keyshortcuts": key }),
});

const allKeys = {
  "1–7": "Choose and underline the member, from the left",
  ...moveKeys,
  P: "Play or pause (also Space)",
  "← →": "Previous or next row (also k and j)",
  e: "Show every step",
};

export function Help() {
  const help = useRef<HTMLDivElement>(null);
  useKeyboardShortcuts({ "?": () => void help.current!.togglePopover() });
  return (
    <div ref={help} id="help" popover="auto">
      <dl>
        {Object.entries(allKeys).map(([key, text]) => (
          <div key={key}>
            <dt>{key}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
      <p>
        Each step of a branch is checked against the built-in safety invariants, and no other
        property. If the network forbids a move, it is widened as far as the move needs.
      </p>
    </div>
  );
}
