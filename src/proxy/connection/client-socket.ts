// What the proxy needs of a client's connection. A client in the same process implements it without a socket.
import type { Connection } from "../../io/sockets.ts";

export type ClientSocket = Pick<
  Connection,
  | "remoteAddress"
  | "remotePort"
  | "localAddress"
  | "localPort"
  | "path"
  | "descriptor"
  | "isClosed"
  | "queuedBytes"
  | "probeEof"
  | "pauseInput"
  | "resumeInput"
  | "write"
  | "finish"
  | "close"
  | "abort"
> &
  Partial<Pick<Connection, "needsLogin" | "inputBytes">>;
