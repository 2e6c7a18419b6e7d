// TLS on Bun's native sockets. Each socket is upgraded on its own, because a TLS listener of Bun cannot change
// its certificate. node:tls uses the same calls, but its streams cost more CPU time per request.
import type { Socket } from "bun";
import type { SecureContext } from "node:tls";
import { codeOf } from "../reason.ts";
import { guarded, handlers } from "./bun.ts";
import type { RawSocket, TlsEvents, TlsRole } from "./transport.ts";

export function startBunTls<T>(
  plain: RawSocket<unknown>,
  context: SecureContext,
  role: TlsRole,
  events: TlsEvents<T | undefined>,
): RawSocket<T | undefined> {
  type Secure = Socket<T | undefined>;
  const secured = guarded((socket: Secure, verifyError: unknown) =>
    events.secured(socket, {
      certificate: socket.getPeerCertificate(),
      verifyError,
    }),
  );
  // Bun's type declarations omit `isServer`, `initialData` and `secureContext`.
  const options = {
    isServer: role.isServer,
    initialData: role.isServer ? role.hello : undefined,
    tls: {
      secureContext: context.context as unknown,
      requestCert: !role.isServer || role.requestsCertificate,
      rejectUnauthorized: role.isServer && role.requiresCertificate,
      ...(!role.isServer && role.serverName !== undefined && { serverName: role.serverName }),
    },
    socket: {
      ...handlers({ ...events, open() {} }, false),
      handshake(socket: Secure, isDone: boolean, error: Error | null): void {
        if (isDone) secured(socket, error);
        // Bun checks the name only if the chain is valid. The receiver decides whether the name matters.
        else if (codeOf(error) === "ERR_TLS_CERT_ALTNAME_INVALID") secured(socket, undefined);
        else events.error(socket, error);
      },
    },
  };
  const [, secure] = (plain as Socket<unknown>).upgradeTLS<T | undefined>(options);
  // Over TLS, `end` keeps the descriptor open until the peer responds, without a time limit.
  return Object.defineProperty(secure, "end", { value: secure.close });
}
