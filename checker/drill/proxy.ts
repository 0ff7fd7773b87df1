/**
 * Implements the drill's fallback network for systems without network namespaces, by running a
 * loopback TCP proxy in front of each member.
 *
 * All peers connect to a member at the same URL, so the proxy identifies the caller by the
 * `X-Server-From` header of etcd's Raft transport. To cut a link, it closes the link's connections
 * and refuses new ones. Messages in flight are lost, as in the model.
 */

import { connect, createServer } from "node:net";
import type { AddressInfo, Server as Listener, Socket } from "node:net";
import { basename } from "node:path";

import { drillMemberNames } from "./network.ts";
import type { DrillMemberName, DrillNetwork } from "./network.ts";

/**
 * Receives the bytes that the member named `from` streams to the peer with ID `toId`. It must call
 * `send` to forward them.
 */
export type TrafficInterceptor = (
  from: string,
  toId: string | null,
  bytes: Buffer,
  send: () => void,
) => void;

/**
 * Starts a proxy for each member.
 *
 * @param idOf - Returns a member's hexadecimal ID, or null if it has not logged one yet.
 * @param socketOf - Returns the Unix socket on which a member listens for peers.
 */
export async function createProxyNetwork(
  idOf: (member: DrillMemberName) => string | null,
  socketOf: (member: DrillMemberName) => string,
  intercept: TrafficInterceptor | null = null,
): Promise<DrillNetwork> {
  const { listen, breakLinks, heal, close } = createTcpProxies(intercept);
  const ports = new Map<DrillMemberName, number>();
  for (const name of drillMemberNames) ports.set(name, await listen(name, socketOf(name)));
  return {
    urlsOf: (member) => ({
      listen: `unix://${basename(socketOf(member))}`,
      peer: `http://127.0.0.1:${ports.get(member)}`,
    }),
    commandOn: (_member, command) => command,
    breakLinks: async (member, other) => {
      const id = idOf(member);
      const otherId = other === null ? null : idOf(other);
      // When isolating a member, also drop connections from unidentified callers, because etcd's
      // health prober sends no member ID.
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
 * Returns whether a link is cut. `from` is the sender's member ID and `to` is the receiver's name.
 * `from` is null for the connections of etcd's health prober. etcd may later reuse such a
 * connection for Raft messages.
 */
export type BrokenLinkPredicate = (from: string | null, to: string) => boolean;

const noBrokenLinks: BrokenLinkPredicate = () => false;

export interface TcpProxies {
  /** Starts a proxy to a member's Unix socket and returns its loopback port. */
  readonly listen: (to: string, socketPath: string) => Promise<number>;
  /** Replaces the set of cut links and closes their connections. */
  readonly breakLinks: (isBroken: BrokenLinkPredicate) => void;
  readonly heal: () => void;
  readonly close: () => void;
}

interface Connection {
  readonly to: string;
  from: string | null;
  readonly end: () => void;
}

/** Creates an empty set of proxies. Without an interceptor, they forward data immediately. */
export function createTcpProxies(intercept: TrafficInterceptor | null = null): TcpProxies {
  const servers: Listener[] = [];
  const connections = new Set<Connection>();
  let isBroken = noBrokenLinks;
  const accept = (to: string, socketPath: string, caller: Socket): void => {
    const sockets = [caller];
    const end = (): void => sockets.forEach((socket) => socket.destroy());
    caller.on("error", end);
    readHeader(caller, (from, head) => {
      if (isBroken(from, to)) return end();
      const connection: Connection = { to, from, end };
      connections.add(connection);
      const member = connect(socketPath);
      sockets.push(member);
      for (const socket of sockets) {
        socket.on("error", end);
        socket.on("close", () => {
          connections.delete(connection);
          end();
        });
      }
      caller.on("data", (chunk: Buffer) => {
        if (connection.from !== null) return;
        connection.from = parseCallerId(chunk);
        if (isBroken(connection.from, to)) end();
      });
      member.write(head);
      caller.pipe(member);
      forwardResponses(intercept, connection, member, caller);
    });
  };
  return {
    listen: (to, socketPath) =>
      new Promise((resolve, reject) => {
        const server = createServer((caller) => accept(to, socketPath, caller));
        servers.push(server);
        server.on("error", reject);
        server.listen(0, "127.0.0.1", () => resolve((server.address() as AddressInfo).port));
      }),
    breakLinks: (predicate) => {
      isBroken = predicate;
      for (const { from, to, end } of connections) if (isBroken(from, to)) end();
    },
    heal: () => (isBroken = noBrokenLinks),
    close: () => {
      for (const { end } of connections) end();
      for (const server of servers) server.close();
    },
  };
}

function forwardResponses(
  intercept: TrafficInterceptor | null,
  connection: Connection,
  member: Socket,
  caller: Socket,
): void {
  if (intercept === null) return void member.pipe(caller);
  member.on("data", (bytes: Buffer) =>
    intercept(connection.to, connection.from, bytes, () => caller.write(bytes)),
  );
  member.on("end", () => caller.end());
}

/**
 * The maximum number of bytes to scan for the end of an HTTP header. etcd's headers are all
 * smaller.
 */
const maxHeaderBytes = 16_384;

/** Reads the HTTP header, then calls back with the caller's ID and the bytes consumed. */
function readHeader(socket: Socket, onHeader: (from: string | null, head: Buffer) => void): void {
  let buffered = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    buffered = Buffer.concat([buffered, chunk]);
    const end = buffered.indexOf("\r\n\r\n");
    if (end === -1 && buffered.length < maxHeaderBytes) return;
    socket.off("data", onData);
    socket.pause();
    onHeader(parseCallerId(buffered.subarray(0, end === -1 ? undefined : end)), buffered);
  };
  socket.on("data", onData);
}

const parseCallerId = (head: Buffer): string | null =>
  /^x-server-from: *([0-9a-f]+) *$/im.exec(head.toString("latin1"))?.[1]?.toLowerCase() ?? null;
