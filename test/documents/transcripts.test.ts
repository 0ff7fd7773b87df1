/** Runs the documents' commands that need only Node.js. */

import assert from "node:assert/strict";

import { slowTest } from "#test/support/suite.ts";
import { assertCommandsMatch, listDocumentCommands } from "./run-transcripts.ts";

for (const document of listDocumentCommands("slow")) {
  slowTest(`the commands in ${document.path} do what it shows`, (context) => {
    const outputs = assertCommandsMatch(context, document);
    if (!document.path.endsWith("tutorial.md")) return;
    // This check takes a minute, so its length is tested here. A module's pass has two more lines than
    // a release's: for the premises of the generated starts, and for the tested timeouts.
    const pass = outputs.get("npx quorate check keep-timer.variant.ts")!;
    const [comparison] = /^Against .*\n(.+\n){1,4}\n/m.exec(pass)!;
    assert.ok(pass.replace(comparison, "").trimEnd().split("\n").length <= 22, pass);
  });
}
