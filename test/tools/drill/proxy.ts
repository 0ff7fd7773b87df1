/**
 * Puts a loopback TCP proxy in front of a member, so that its messages can be delayed.
 *
 * In etcd's Raft transport, the receiver of a message stream opens the connection and names itself
 * in the `X-Server-From` header. The messages then flow in the response.
 */

import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";

/**
 * Receives the bytes that the proxied member streams to the peer with the hexadecimal ID `toId`. It
 * must call `send` to forward them.
 */
type StreamInterceptor = (toId: string | null, bytes: Buffer, send: () => void) => void;

export interface PeerProxy {
  readonly url: string;
  readonly close: () => void;
}

/** Starts a proxy to the Unix socket on which a member listens for peers. */
export async function startPeerProxy(
  socketPath: string,
  intercept: StreamInterceptor,
): Promise<PeerProxy> {
  const server = createServer((caller) => forward(caller, connect(socketPath), intercept));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, close: () => server.close() };
}

function forward(caller: Socket, member: Socket, intercept: StreamInterceptor): void {
  const end = (): void => {
    caller.destroy();
    member.destroy();
  };
  for (const socket of [caller, member]) socket.on("error", end).on("close", end);
  // The first request may not name the caller, because etcd reuses its health prober's connections.
  let callerId: string | null = null;
  caller.on("data", (bytes: Buffer) => {
    callerId ??= /^x-server-from: *([0-9a-f]+)/im.exec(bytes.toString("latin1"))?.[1] ?? null;
  });
  caller.pipe(member);
  member.on("data", (bytes: Buffer) => intercept(callerId, bytes, () => caller.write(bytes)));
}
