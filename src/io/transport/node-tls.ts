// TLS for Node and Deno: wraps an open node:net socket in a TLSSocket.
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { SecureContext, TLSSocket } from "node:tls";
import { builtin, runtimeName } from "../runtime.ts";
import { setImmediate } from "../time/real-time.ts";
import { DenoTlsSocket, streamOf } from "./deno-tls.ts";
import { forwardEvents, NodeSocket, SETTINGS } from "./node.ts";
import type { RawSocket, TlsEvents, TlsRole } from "./transport.ts";

const IS_DENO = runtimeName === "Deno";

export function startNodeTls<T>(
  plain: RawSocket<unknown>,
  context: SecureContext,
  role: TlsRole,
  events: TlsEvents<T | undefined>,
): RawSocket<T | undefined> {
  const tcp = (plain as NodeSocket<unknown>).socket;
  const socket = wrap(tcp, context, role);
  const raw = new (IS_DENO ? DenoTlsSocket : NodeSocket)<T | undefined>(socket, undefined, tcp);
  socket.once(role.isServer ? "secure" : "secureConnect", () => {
    if (socket.destroyed) return;
    if (role.isServer) socket.disableRenegotiation();
    events.secured(raw, {
      certificate: socket.getPeerCertificate(IS_DENO),
      verifyError: verifyErrorOf(socket),
    });
  });
  // Without a tls.Server, this is the only event for a protocol error after the handshake.
  socket.on("_tlsError", (cause: unknown) => events.error(raw, cause));
  forwardEvents(raw, events);
  return raw;
}

function wrap(tcp: Socket, secureContext: SecureContext, role: TlsRole): TLSSocket {
  const tls = builtin("node:tls");
  tcp.removeAllListeners("data");
  const socket = IS_DENO ? streamOf(tcp) : tcp;
  if (!role.isServer) {
    const name = role.serverName === undefined ? {} : { servername: role.serverName };
    // The receiver of `secured` checks the chain and the name.
    return tls.connect({
      ...SETTINGS,
      ...name,
      socket,
      secureContext,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
  }
  tcp.pause();
  tcp.unshift(Buffer.from(role.hello));
  // Deno starts the TLSSocket in the next tick, and throws an uncaught error if invalid input is already there.
  if (IS_DENO) setImmediate(() => tcp.resume());
  return new tls.TLSSocket(socket, {
    ...SETTINGS,
    isServer: true,
    secureContext,
    requestCert: role.requestsCertificate,
    rejectUnauthorized: role.requiresCertificate,
  });
}

/**
 * Reads the result from the TLS handle, because only a tls.Server sets `authorized` on accepted sockets. This
 * check has no fallback, so it also runs if runtime tricks are off. It rejects the peer if the internals differ.
 */
function verifyErrorOf(socket: TLSSocket): unknown {
  const handle = Reflect.get(socket, "_handle") as { verifyError?(): unknown } | null;
  return handle?.verifyError === undefined ? new Error("the runtime cannot verify it") : handle.verifyError();
}
