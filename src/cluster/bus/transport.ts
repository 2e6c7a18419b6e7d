// The network and clock interface of the cluster bus. The server implements it with sockets and the simulator
// with a virtual network, so both run the same bus code.

/** One end of a connection between two nodes. */
export interface BusConnection {
  readonly localAddress: string;
  readonly remoteAddress: string;
  /** Bytes passed to `send` that are still queued locally. */
  readonly queuedBytes: number;
  readonly isClosed: boolean;
  /** The listener for this connection's events. */
  handler: BusConnectionUser | undefined;
  send(bytes: Uint8Array): void;
  close(): void;
  /** Closes the connection after delivering all data already sent. */
  finish(): void;
}

export interface BusConnectionUser {
  received(chunk: Uint8Array): void;
  /**
   * Signed connections only: called when authentication fails. No more data is delivered, and the listener
   * must close the connection.
   */
  refused?(reason: string): void;
  /** Called once when the connection closes, whichever side closed it. */
  closed(): void;
}

export interface Transport {
  /** Returns Unix time in milliseconds. */
  nowMs(): number;
  /** Runs a callback as soon as the currently running code has finished. */
  soon(run: () => void): void;
  /**
   * Opens a connection.
   * @param done called once, asynchronously, with the connection or with undefined on failure; `isRefused` is
   * true if the connection was refused
   */
  connect(
    ip: string,
    port: number,
    done: (connection: BusConnection | undefined, isRefused?: boolean) => void,
  ): void;
  /** True if no more connections can be opened. */
  readonly isFull: boolean;
  /** Maximum number of inbound connections from unknown peers. */
  readonly maxUnknownPeers: number;
}

/** The next step if nodes that require a login do not accept each other. */
export const PASSWORD_ADVICE =
  "Nodes that require a login must share a password. Redis, Valkey and the previous release of slotmesh cannot prove one: " +
  "use tls-cluster, or set 'cluster-bus-port-protected-mode no', which admits any peer";

/** The reasons for rejecting a link whose peer is a cluster node with other security settings. */
export const FOREIGN_BUS = {
  signed: "the peer uses a cluster-bus-secret, but none is configured on this node",
  otherSecret: "the peer does not know this node's cluster-bus-secret",
  password: "the peer requires a password, but this node has none",
  tls: "the peer uses TLS, but tls-cluster is off on this node",
};

/** The first bytes of a connection that a bus secret signs, "SMb1". No unsigned frame starts with them. */
export const SIGNED_MARK = 0x534d6231;
/** The same for a password, "SMp1". */
export const PASSWORD_MARK = 0x534d7031;
/** The first two bytes of a TLS connection. */
const TLS_HANDSHAKE = 0x1603;

/** Returns the entry of FOREIGN_BUS that the first four bytes of a connection indicate. */
export function foreignBusOf(mark: number): string | undefined {
  if (mark === SIGNED_MARK) return FOREIGN_BUS.signed;
  if (mark === PASSWORD_MARK) return FOREIGN_BUS.password;
  return mark >>> 16 === TLS_HANDSHAKE ? FOREIGN_BUS.tls : undefined;
}
