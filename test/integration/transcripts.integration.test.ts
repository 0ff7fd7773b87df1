/** Runs the documents' commands that need jq or Go. */

import { assertCommandsMatch, listDocumentCommands } from "#test/documents/run-transcripts.ts";
import { requireProgram } from "#test/support/programs.ts";
import { extendedTest } from "#test/support/suite.ts";

requireProgram("jq", "jq");

for (const document of listDocumentCommands("integration")) {
  extendedTest(`the commands in ${document.path} do what it shows`, (context) => {
    assertCommandsMatch(context, document);
  });
}
