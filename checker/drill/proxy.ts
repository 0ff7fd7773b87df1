/**
 * The network of a drill where there are no namespaces: a relay on loopback before each member, through
 * which its peers reach it.
 *
 * A member has one URL for all its peers, so the relay must find out who calls. Every request of etcd's
 * raft transport says so in its header (`X-Server-From`), and all requests of a connection come from one
 * process. To break a link, the relay ends its connections and refuses new ones. Messages in flight are
 * lost, as in the model's cut.
 */

import { connect, createServer } from "node:net";
import type { AddressInfo, Server as Listener, Socket } from "node:net";
import { basename } from "node:path";

import { drillMemberNames } from "./network.ts";
import type { DrillMemberName, DrillNetwork } from "./network.ts";

/** What a member sends on a connection that a peer with this id has opened: raft's messages, among others. */
export type TrafficInterceptor = (
  from: string,
  toId: string | null,
  bytes: Buffer,
  send: () => void,
) => void;

/** `idOf`: a member's id as etcd prints it, null before it has; `socketOf`: where it listens. */
export async function createProxyNetwork(
  idOf: (member: DrillMemberName) => string | null,
  socketOf: (member: DrillMemberName) => string,
  gate: TrafficInterceptor | null = null,
): Promise<DrillNetwork> {
  const { relay, breakLinks, heal, close } = createTcpProxies(gate);
  const ports = new Map<DrillMemberName, number>();
  for (const name of drillMemberNames) ports.set(name, await relay(name, socketOf(name)));
  return {
    urlsOf: (member) => ({
      listen: `unix://${basename(socketOf(member))}`,
      peer: `http://127.0.0.1:${ports.get(member)}`,
    }),
    commandOn: (_member, command) => command,
    breakLinks: async (member, other) => {
      const id = idOf(member);
      const otherId = other === null ? null : idOf(other);
      // A prober does not say whose it is.
      breakLinks((from, to) =>
        other === null
          ? from === null || from === id || to === member
          : (from === id && to === other) || (from === otherId && to === member),
      );
    },
    heal: async () => heal(),
    reboot: async () => undefined,
    close,
  };
}

/**
 * `from`: the caller's id as etcd prints it; null if it does not say. The prober does not, and its
 * connection may later carry messages of raft. `to`: the name of a member.
 */
export type BrokenLinkPredicate = (from: string | null, to: string) => boolean;

const isNever: BrokenLinkPredicate = () => false;

export interface TcpProxies {
  /** The loopback port on which peers reach the member that listens on this Unix socket. */
  readonly relay: (to: string, socketPath: string) => Promise<number>;
  /** Holds until the next call. */
  readonly breakLinks: (isBroken: BrokenLinkPredicate) => void;
  readonly heal: () => void;
  readonly close: () => void;
}

interface Connection {
  readonly to: string;
  from: string | null;
  readonly end: () => void;
}

/** `gate`: decides when each piece goes on; null: at once. */
export function createTcpProxies(gate: TrafficInterceptor | null = null): TcpProxies {
  const servers: Listener[] = [];
  const open = new Set<Connection>();
  let isBroken = isNever;
  const accept = (to: string, socketPath: string, caller: Socket): void => {
    const ends = [caller];
    const end = (): void => ends.forEach((socket) => socket.destroy());
    caller.on("error", end);
    whenSaid(caller, (from, first) => {
      if (isBroken(from, to)) return end();
      const connection: Connection = { to, from, end };
      open.add(connection);
      const member = connect(socketPath);
      ends.push(member);
      for (const socket of ends) {
        socket.on("error", end);
        socket.on("close", () => {
          open.delete(connection);
          end();
        });
      }
      caller.on("data", (chunk: Buffer) => {
        if (connection.from !== null) return;
        connection.from = callerIn(chunk);
        if (isBroken(connection.from, to)) end();
      });
      member.write(first);
      caller.pipe(member);
      answering(gate, connection, member, caller);
    });
  };
  return {
    relay: (to, socketPath) =>
      new Promise((listening, failed) => {
        const server = createServer((caller) => accept(to, socketPath, caller));
        servers.push(server);
        server.on("error", failed);
        server.listen(0, "127.0.0.1", () => listening((server.address() as AddressInfo).port));
      }),
    breakLinks: (which) => {
      isBroken = which;
      for (const { from, to, end } of open) if (isBroken(from, to)) end();
    },
    heal: () => (isBroken = isNever),
    close: () => {
      for (const { end } of open) end();
      for (const server of servers) server.close();
    },
  };
}

function answering(
  gate: TrafficInterceptor | null,
  connection: Connection,
  member: Socket,
  caller: Socket,
): void {
  if (gate === null) return void member.pipe(caller);
  member.on("data", (bytes: Buffer) =>
    gate(connection.to, connection.from, bytes, () => caller.write(bytes)),
  );
  member.on("end", () => caller.end());
}

/** Longer than any header of etcd. */
const headBytesMax = 16_384;

/** Waits for the header of a connection; returns the caller, and what was read. */
function whenSaid(socket: Socket, then: (from: string | null, first: Buffer) => void): void {
  let read = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    read = Buffer.concat([read, chunk]);
    const end = read.indexOf("\r\n\r\n");
    if (end === -1 && read.length < headBytesMax) return;
    socket.off("data", onData);
    socket.pause();
    then(callerIn(read.subarray(0, end === -1 ? undefined : end)), read);
  };
  socket.on("data", onData);
}

const callerIn = (head: Buffer): string | null =>
  /^x-server-from: *([0-9a-f]+) *$/im.exec(head.toString("latin1"))?.[1]?.toLowerCase() ?? null;
