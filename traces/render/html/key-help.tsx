/** Renders the list of a page's keyboard shortcuts, which the key "?" opens. */

import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";

import { useKeyboardShortcuts } from "./page-helpers.tsx";

const viewerKeys = [
  { key: "P", text: "Play or pause (also Space)" },
  { key: "← →", text: "Previous or next row (also k and j)" },
  { key: "e", text: "Show every step" },
];

interface KeyHelpProps {
  /** The keys that the page has besides those of the viewer. */
  readonly keys?: typeof viewerKeys;
  readonly children?: ComponentChildren;
}

export function KeyHelp({ keys = [], children }: KeyHelpProps) {
  const help = useRef<HTMLDivElement>(null);
  useKeyboardShortcuts({ "?": () => void help.current!.togglePopover() });
  return (
    <div ref={help} id="help" popover="auto">
      <dl>
        {[...keys, ...viewerKeys].map(({ key, text }) => (
          <div key={key}>
            <dt>{key}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
      {children}
    </div>
  );
}
