/**
 * Tests the network namespaces that `quorate drill` uses to inject faults. Requires Linux, iproute2
 * and permission to create namespaces.
 */

import assert from "node:assert/strict";
import test from "node:test";
import { spawn, spawnSync } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createNamespaceNetwork } from "../../../checker/drill/netns.ts";
import type { DrillMemberName, DrillNetwork } from "../../../checker/drill/network.ts";

/** Connects from one namespace to another and returns the response, or "" on failure. */
const readFrom = (network: DrillNetwork, from: DrillMemberName, to: DrillMemberName): string => {
  const { hostname, port } = new URL(network.urlsOf(to).peer);
  const script = `
    const call = require("net").connect(${port}, "${hostname}", () => clearTimeout(timer));
    const timer = setTimeout(() => process.exit(1), 300);
    call.on("error", () => process.exit(1)).pipe(process.stdout);
  `;
  const [program = "", ...args] = network.commandOn(from, [process.execPath, "-e", script]);
  return spawnSync(program, args, { encoding: "utf8" }).stdout;
};

test("network faults and reboots make only the expected hosts unreachable", async (context) => {
  const network = await createNamespaceNetwork();
  const servers: ChildProcess[] = [];
  context.after(() => {
    for (const server of servers) server.kill();
    network.close();
  });
  const serve = async (name: DrillMemberName): Promise<void> => {
    const { hostname, port } = new URL(network.urlsOf(name).listen);
    const script = `require("net").createServer((call) => call.end("${name}"))
      .listen(${port}, "${hostname}", () => console.log("ready"))`;
    const [program = "", ...args] = network.commandOn(name, [process.execPath, "-e", script]);
    const server = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
    servers.push(server);
    await once(server.stdout, "data");
  };
  await Promise.all((["mn-0", "mn-1"] as const).map(serve));
  const probeLinks = (): readonly string[] => [
    readFrom(network, "sn-2", "mn-0"),
    readFrom(network, "sn-2", "mn-1"),
    readFrom(network, "mn-1", "mn-0"),
  ];
  const allReachable = ["mn-0", "mn-1", "mn-0"];
  assert.deepEqual(probeLinks(), allReachable);
  await network.breakLinks("mn-0", null);
  assert.deepEqual(probeLinks(), ["", "mn-1", ""]);
  await network.heal();
  await network.breakLinks("mn-0", "mn-1");
  assert.deepEqual(probeLinks(), ["mn-0", "mn-1", ""]);
  await network.heal();
  assert.deepEqual(probeLinks(), allReachable);
  await network.breakLinks("mn-0", null);
  await network.reboot("mn-0");
  await network.heal();
  assert.deepEqual(probeLinks(), ["", "mn-1", ""], "the rebooted host should have no server");
  await serve("mn-0");
  assert.deepEqual(probeLinks(), allReachable);
});
