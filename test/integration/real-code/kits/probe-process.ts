/** Talks to a probe or an example adapter, one command at a time, and validates each response. */

import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { createInterface } from "node:readline";

import { Ajv2020 } from "ajv/dist/2020.js";

import {
  protocolSchema,
  type AdapterResponse,
  type Command,
} from "#checker/real-code/protocol/schema.ts";

const isProtocolLine = new Ajv2020({ strict: false }).compile(protocolSchema);

export class ProbeProcess implements Disposable {
  errorOutput = "";

  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string, undefined>;

  constructor([program, ...args]: readonly string[], tickMs = 50) {
    this.#child = spawn(program!, args, { env: { ...process.env, TICK_MS: String(tickMs) } });
    this.#child.stderr.setEncoding("utf8").on("data", (text: string) => (this.errorOutput += text));
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  /** Resets the cluster, and starts its members. Returns the response to `reset`. */
  async startCluster(members: number, voters = members, fields = {}): Promise<AdapterResponse> {
    const response = await this.send("reset", members, voters, fields);
    for (let member = 1; member <= members; member++) await this.send("restart", member, 0, fields);
    return response;
  }

  /** @param fields - Further fields of the command, or other values for `cluster` and `seed`. */
  async send(op: Command["op"], member: number, arg = 0, fields = {}): Promise<AdapterResponse> {
    const command = { op, cluster: 0, member, seed: 1, arg, ...fields };
    this.#child.stdin.write(`${JSON.stringify(command)}\n`);

    const { value: line } = await this.#lines.next();
    if (line === undefined) throw new Error(`the adapter exited at "${op}":\n${this.errorOutput}`);
    const response: unknown = JSON.parse(line);
    if (!isProtocolLine(response)) throw new Error(`the response to "${op}" is invalid: ${line}`);
    return response as AdapterResponse;
  }

  /** Returns the response to the last tick. */
  async tick(member: number, count: number): Promise<AdapterResponse> {
    for (let i = 1; i < count; i++) await this.send("tick", member);
    return this.send("tick", member);
  }

  /** Delivers the first message of a response of the member `from`. */
  deliver(from: number, { sent }: AdapterResponse): Promise<AdapterResponse> {
    const { to, body } = sent![0]!;
    return this.send("deliver", to, 0, { from, body });
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }
}
