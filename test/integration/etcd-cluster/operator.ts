/**
 * Plays an operator who follows a procedure of `incident` on a real cluster. The commands come from the
 * report and run in a shell, unchanged. A test supplies only what a person would: the values of the
 * variables, the member to ask, and actions such as "start the member".
 */

import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { expect, type TestContext } from "vitest";

import { describeIncident } from "#checker/incident/render/findings.ts";
import { buildIncidentReport } from "#checker/incident/render/report.ts";
import type { IncidentReport, ProcedureId } from "#checker/reports/incident.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { findInstalledEtcd, findInstalledProgram } from "#test/support/programs.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { pollUntilReady, type RealServerCluster } from "#test/tools/incidents/cluster.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";

/** The key that every test writes before its fault. */
export const preciousKey = "precious";

type Variables = Readonly<Record<string, string>>;

/** Runs one command about a member, and returns what it printed. It rejects if the command fails. */
export type Command = (member: string, variables?: Variables) => Promise<string>;

export class Operator {
  readonly #cluster: RealServerCluster;
  /** The operator's own disk, with the tools, the copies and the snapshots. */
  readonly directory: string;

  constructor(cluster: RealServerCluster, context: TestContext) {
    this.#cluster = cluster;
    this.directory = createTempDirectory(context);
    this.#installTools();
  }

  /** Before 3.5 there is no etcdutl, and the procedures say to use etcdctl in its place. */
  #installTools(): void {
    const { version } = this.#cluster.schedule;
    const oldClient = version.startsWith("3.4.") ? `${findInstalledEtcd(version)}ctl` : null;
    const scripts = {
      // These stand for "your usual options". They keep a busy machine from failing a command.
      etcdctl: `${oldClient ?? findInstalledProgram("etcdctl", "3.6.17")} --dial-timeout=30s --command-timeout="\${TIMEOUT:-30s}"`,
      etcdutl: oldClient ?? findInstalledProgram("etcdutl", "3.6.17"),
    };
    mkdirSync(join(this.directory, "bin"));
    for (const [name, command] of Object.entries(scripts))
      writeFileSync(join(this.directory, "bin", name), `#!/bin/sh\nexec ${command} "$@"\n`, {
        mode: 0o755,
      });
  }

  peerUrlOf(member: string, port = 2380): string {
    return `http://${this.#cluster.network.addressOf(member)}:${port}`;
  }

  /** Runs a line of shell with the variables of a member. */
  async run(line: string, member: string, variables: Variables = {}): Promise<string> {
    const { network, dataDirectoryOf } = this.#cluster;
    const env = {
      PATH: `${join(this.directory, "bin")}:${process.env["PATH"]}`,
      NAME: member,
      DATA_DIR: dataDirectoryOf(member),
      ENDPOINT: `http://${network.addressOf(member)}:2379`,
      PEER_URL: this.peerUrlOf(member),
      KEY: preciousKey,
      NEW_FILE: join(this.directory, "snapshot.db"),
      ...variables,
    };
    const [program, ...args] = network.commandOnBridge(["sh", "-uc", line]);
    return (await promisify(execFile)(program!, args, { env })).stdout;
  }

  /** Waits until the Fix selects a procedure, and returns the report. */
  awaitAdvice(
    id: ProcedureId,
    fix: RegExp,
    collect: () => readonly RecordedLogFile[] = this.#cluster.collectLogs,
  ): Promise<IncidentReport> {
    return pollUntilReady(`the Fix selects ${id}`, async () => {
      const analysis = describeIncident(await readLogHistoryOrThrow(...collect()));
      const report = buildIncidentReport(analysis, null);
      expect(report.remedy).toMatch(fix);
      return report.procedures?.[0]?.id === id && report;
    });
  }

  open(report: IncidentReport, id: ProcedureId): OpenProcedure {
    const { steps } = report.procedures!.find((procedure) => procedure.id === id)!;
    let next = 0;
    return {
      nextStep: (instruction) => {
        const { text, commands } = steps[next++]!;
        expect(text).toMatch(instruction);
        const runners = commands.map(
          (line): Command =>
            (...args) =>
              this.run(line, ...args),
        );
        return Object.assign(runners, { text });
      },
      expectEnd: () => expect(next).toBe(steps.length),
    };
  }
}

export interface OpenProcedure {
  /**
   * Returns the commands of the next step.
   *
   * @param instruction - What the step must say. A test acts only on what is printed.
   */
  readonly nextStep: (instruction: RegExp) => readonly Command[] & { readonly text: string };
  /** Fails if a step was left out. */
  readonly expectEnd: () => void;
}
