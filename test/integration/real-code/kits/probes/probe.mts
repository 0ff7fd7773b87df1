/** The probe of the TypeScript kit. ../README.md says what it must do. */

import { Worker } from "node:worker_threads";
import { setTimeout as sleep } from "node:timers/promises";

import {
  serve,
  type Host,
  type Member,
  type Op,
  type SimulatedFile,
} from "#checker/examples/adapters/typescript/kit.mts";

const tickMs = Number(process.env["TICK_MS"]);

class Probe implements Member<string> {
  readonly #host: Host<string>;
  readonly #files: readonly [SimulatedFile<number>, SimulatedFile<number>];
  readonly #startMs = Date.now();
  #beats = 0;
  #result = 0;

  constructor(host: Host<string>) {
    this.#host = host;
    this.#files = [host.openFile("first"), host.openFile("second")];
    void this.#beat();
  }

  async #beat(): Promise<never> {
    try {
      for (;;) this.#beats += await sleep(tickMs, 1);
    } finally {
      this.#files[0].append(999);
      await this.#files[0].sync();
    }
  }

  receive = (_: number, body: string) => ({ type: "Pong", body });

  async perform(op: Op, arg: number): Promise<void> {
    if (op === "propose") await this.#write(arg);
    if (op === "transfer") await this.#act(arg);
  }

  async #write(value: number): Promise<void> {
    const file = this.#files[value < 100 ? 0 : 1];
    file.append(value);
    await file.sync({ canFail: true }).then(
      () => this.#host.ack(value),
      () => this.#host.giveUp(value),
    );
  }

  async #act(action: number): Promise<unknown> {
    switch (action) {
      case 1:
        return console.log("printed");
      case 2:
        return setImmediate(() => void Promise.reject(new Error("one\ntwo")));
      case 3:
        return console.error("disk is slow");
      case 4:
        return new Worker("", { eval: true });
      case 5:
        return Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      case 6:
        return this.#host.tag("bug-7");
      case 7: {
        const reply = await this.#host.call(2, { type: "Ping", body: "" }, 2 * tickMs);
        return (this.#result = reply === undefined ? 2 : 1);
      }
      default:
        return (this.#result = Math.floor(Math.random() * 2 ** 30));
    }
  }

  describe = () => ({
    applied: this.#files.flatMap((file) => file.read()),
    leader: false,
    term: (new Date().getTime() - this.#startMs) * 1000,
    commit: this.#beats,
    vote: this.#result,
    note: this.#host.role,
  });
}

await serve<string>({
  hello: {
    electionTicks: 8,
    network: "once",
    ops: ["read", "transfer", "stall", "finish", "fail", "crash", "tornRestart", "join"],
  },
  tickMs,
  options: ["tiny"],
  requestTicks: 3,
  reset: () => (host) => new Probe(host),
});
