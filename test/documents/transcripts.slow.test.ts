/** Runs the documents' commands that need only Node.js. */

import { test } from "vitest";

import { assertCommandsMatch, listDocumentCommands } from "./run-transcripts.ts";

for (const document of listDocumentCommands("slow")) {
  test(`the commands in ${document.path} do what it shows`, (context) => {
    assertCommandsMatch(context, document);
  });
}
