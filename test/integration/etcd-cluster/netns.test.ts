/** The drill's network namespaces. Needs Linux, iproute2 and permission to create them. */

import assert from "node:assert/strict";
import test from "node:test";
import { spawn, spawnSync } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createNamespaceNetwork } from "../../../checker/drill/netns.ts";
import type { DrillMemberName, DrillNetwork } from "../../../checker/drill/network.ts";

/** Connects from one namespace to another and returns the response, or "" on failure. */
const readFrom = (net: DrillNetwork, from: DrillMemberName, to: DrillMemberName): string => {
  const { hostname, port } = new URL(net.urlsOf(to).peer);
  const script = `
    const call = require("net").connect(${port}, "${hostname}", () => clearTimeout(late));
    const late = setTimeout(() => process.exit(1), 300);
    call.on("error", () => process.exit(1)).pipe(process.stdout);
  `;
  const [program = "", ...args] = net.commandOn(from, [process.execPath, "-e", script]);
  return spawnSync(program, args, { encoding: "utf8" }).stdout;
};

test("isolates, disconnects and reboots a host, and restores it", async (context) => {
  const net = await createNamespaceNetwork();
  const servers: ChildProcess[] = [];
  context.after(() => {
    for (const server of servers) server.kill();
    net.close();
  });
  const serve = async (name: DrillMemberName): Promise<void> => {
    const { hostname, port } = new URL(net.urlsOf(name).listen);
    const script = `require("net").createServer((call) => call.end("${name}"))
      .listen(${port}, "${hostname}", () => console.log("ready"))`;
    const [program = "", ...args] = net.commandOn(name, [process.execPath, "-e", script]);
    const server = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
    servers.push(server);
    await once(server.stdout, "data");
  };
  await Promise.all((["mn-0", "mn-1"] as const).map(serve));
  const heard = (): readonly string[] => [
    readFrom(net, "sn-2", "mn-0"),
    readFrom(net, "sn-2", "mn-1"),
    readFrom(net, "mn-1", "mn-0"),
  ];
  const all = ["mn-0", "mn-1", "mn-0"];
  assert.deepEqual(heard(), all);
  await net.breakLinks("mn-0", null);
  assert.deepEqual(heard(), ["", "mn-1", ""]);
  await net.heal();
  await net.breakLinks("mn-0", "mn-1");
  assert.deepEqual(heard(), ["mn-0", "mn-1", ""]);
  await net.heal();
  assert.deepEqual(heard(), all);
  await net.breakLinks("mn-0", null);
  await net.reboot("mn-0");
  await net.heal();
  assert.deepEqual(heard(), ["", "mn-1", ""], "its server is gone");
  await serve("mn-0");
  assert.deepEqual(heard(), all);
});
