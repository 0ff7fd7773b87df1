/**
 * Writes the files of `quorate test`: each failing run while the search continues, and the reports at its end.
 *
 *     traces-out/test/ElectionSafety.json    a saved run
 *     traces-out/test/index.html             the HTML report, which links to the saved runs
 *     traces-out/test/report.json
 *     traces-out/test/junit.xml
 */

import { join } from "node:path";

import type { Failure } from "#checker/real-code/failures/investigate.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { FailureFiles } from "#checker/real-code/report/failure-files.ts";
import { formatTestJunit } from "#checker/real-code/report/junit.ts";
import { renderTestPage } from "#checker/real-code/report/page.tsx";
import type { TestReport } from "#checker/real-code/report/schema.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { parseDestination } from "#traces/save/destination.ts";
import type { OutputFolder } from "#traces/save/output-folder.ts";
import { clearFile, saveFile } from "#traces/save/save-files.ts";
import { defaultTestFolder, testReportNames } from "./earlier-reports.ts";
import { openReportFolder } from "./saved-run-paths.ts";

export class TestFiles {
  /** Undefined if no runs are saved, because of `--no-out` or because `--out` names an HTML file. */
  runFiles: FailureFiles | undefined;

  private constructor(
    private readonly folder?: OutputFolder,
    private readonly pagePath?: string,
  ) {
    this.runFiles = folder && new FailureFiles(folder.path);
  }

  /**
   * @param out - The value of `--out`, or false for `--no-out`.
   * @throws UsageError if the files could not be written there.
   */
  static async open(out: string | false | undefined, known: readonly string[]): Promise<TestFiles> {
    if (out === false) return new TestFiles();
    if (out !== undefined && parseDestination(out, ["html"]) === "html") {
      clearFile(out);
      return new TestFiles(undefined, out);
    }
    const options = { reportNames: testReportNames, known, isDefault: out === undefined };
    return new TestFiles(await openReportFolder(out ?? defaultTestFolder, options));
  }

  /**
   * Returns the path of the HTML report, if there is one.
   *
   * @param buildReport - Builds the report, with the current paths of `runFiles`.
   * @throws UsageError if a file cannot be written.
   */
  async saveReports(
    buildReport: () => TestReport,
    runs: readonly SavedRun[],
  ): Promise<string | undefined> {
    const { folder, pagePath } = this;
    if (pagePath !== undefined) saveFile(pagePath, await renderTestPage(buildReport(), runs));
    if (folder === undefined) return pagePath;

    await folder.save(async (directory) => {
      if (directory !== this.runFiles!.directory) this.#copyRunsTo(directory);
      const report = buildReport();
      return new Map([
        ["index.html", await renderTestPage(report, runs)],
        ["report.json", serializeQuorateDocument(report, directory)],
        ["junit.xml", formatTestJunit(report, runs)],
      ]);
    });
    return join(folder.path, "index.html");
  }

  /**
   * If another search has taken the default folder, our reports go to traces-out/test-2, and need their runs
   * beside them. The first copies stay, because we have already printed their paths.
   */
  #copyRunsTo(directory: string): void {
    const failures: Failure[] = [...this.runFiles!.paths.keys()];
    this.runFiles = new FailureFiles(directory);
    for (const failure of failures) this.runFiles.save(failure);
  }
}
