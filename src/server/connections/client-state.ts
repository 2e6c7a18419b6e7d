// The states of a client. Only a ready client runs requests. The variants without fields are shared
// constants, so the dispatcher's check is one comparison with READY.

export type BlockedOn = "keys" | "acks" | "other";

export type ClientState =
  | { readonly kind: "ready" }
  /** The current request has not run, and is retried later. */
  | { readonly kind: "postponed" }
  /** Like "postponed", but only for the node's own steps. The request is retried even if the peer closes. */
  | { readonly kind: "deferred" }
  /** The current request has started, and gets its reply later. */
  | { readonly kind: "blocked"; readonly on: BlockedOn; readonly argumentBytes: number }
  /** The blocked request has its reply. The buffered input runs soon. */
  | { readonly kind: "unblocked"; readonly argumentBytes: number }
  /** No more input runs, but pending output is still sent. The only next state is "closed". */
  | { readonly kind: "closing" }
  | { readonly kind: "closed" };

export const READY: ClientState = { kind: "ready" };
export const POSTPONED: ClientState = { kind: "postponed" };
export const DEFERRED: ClientState = { kind: "deferred" };
export const CLOSING: ClientState = { kind: "closing" };
export const CLOSED: ClientState = { kind: "closed" };
