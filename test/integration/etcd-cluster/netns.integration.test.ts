/**
 * Tests the network namespaces in which real servers run. Requires Linux, iproute2
 * and permission to create namespaces.
 */

import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";

import { expect } from "vitest";

import { extendedTest } from "#test/support/suite.ts";
import { createNamespaceNetwork, type NamespaceNetwork } from "#test/tools/drill/netns.ts";

const port = 2380;

/** Connects from one namespace to another and returns the response, or "" on failure. */
const readFrom = (network: NamespaceNetwork, from: string, to: string): string => {
  const hostname = network.addressOf(to);
  const script = `
    const call = require("net").connect(${port}, "${hostname}", () => clearTimeout(timer));
    const timer = setTimeout(() => process.exit(1), 300);
    call.on("error", () => process.exit(1)).pipe(process.stdout);
  `;
  const [program = "", ...args] = network.commandOn(from, [process.execPath, "-e", script]);
  return spawnSync(program, args, { encoding: "utf8" }).stdout;
};

extendedTest(
  "network faults and reboots make only the expected hosts unreachable",
  async (context) => {
    const network = await createNamespaceNetwork(["mn-0", "mn-1", "sn-2"]);
    const servers: ChildProcess[] = [];
    context.onTestFinished(() => {
      for (const server of servers) server.kill();
      network.close();
    });
    const serve = async (name: string): Promise<void> => {
      const hostname = network.addressOf(name);
      const script = `require("net").createServer((call) => call.end("${name}"))
      .listen(${port}, "${hostname}", () => console.log("ready"))`;
      const [program = "", ...args] = network.commandOn(name, [process.execPath, "-e", script]);
      const server = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
      servers.push(server);
      await once(server.stdout, "data");
    };
    await Promise.all(["mn-0", "mn-1"].map(serve));
    const probeLinks = (): readonly string[] => [
      readFrom(network, "sn-2", "mn-0"),
      readFrom(network, "sn-2", "mn-1"),
      readFrom(network, "mn-1", "mn-0"),
    ];
    const allReachable = ["mn-0", "mn-1", "mn-0"];
    expect(probeLinks()).toStrictEqual(allReachable);
    await network.setInterfaceUp("mn-0", false);
    expect(probeLinks()).toStrictEqual(["", "mn-1", ""]);
    await network.setInterfaceUp("mn-0", true);
    expect(probeLinks()).toStrictEqual(allReachable);
    await network.reboot("mn-0");
    await network.setInterfaceUp("mn-0", true);
    expect(probeLinks(), "the rebooted host should have no server").toStrictEqual(["", "mn-1", ""]);
    await serve("mn-0");
    expect(probeLinks()).toStrictEqual(allReachable);
  },
);
