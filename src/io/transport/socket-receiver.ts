// Passes the raw events of a socket to their receiver, in the receiver's fault domain.
import type { FaultDomain } from "../fault-domain.ts";
import type { BorrowedInput, SocketEvents } from "./transport.ts";

/**
 * Receives the raw events of a socket. The receiver is either the Connection itself, or a fault injector that
 * delays the events and then passes them to the Connection (see network.ts).
 */
export interface SocketReceiver {
  readonly domain: FaultDomain | undefined;
  /** See `SocketEvents.owesReply`. */
  readonly owesReply?: boolean;
  onData(chunk: Uint8Array): void;
  /** Called outside the fault domain. See `SocketEvents.borrowedData`. */
  onBorrowedInput?(input: BorrowedInput): void;
  onDrain(): void;
  onEnd(): void;
  onClose(): void;
  /** Called on a socket error. */
  close(): void;
}

/**
 * Dispatches a socket event in the receiver's fault domain, which handles any exception. If the receiver has
 * no domain, an exception is deliberately left uncaught: a partly executed request may have left inconsistent
 * state, so the process must not go on to serve the next client.
 */
export function handle<U extends SocketReceiver, T>(
  handler: U | undefined,
  work: (handler: U, argument: T) => void,
  argument: T,
): void {
  if (handler === undefined) return;
  if (handler.domain === undefined) return work(handler, argument);
  handler.domain.run(work, handler, argument);
}

export const received = (handler: SocketReceiver, chunk: Uint8Array): void => handler.onData(chunk);
const drained = (handler: SocketReceiver): void => handler.onDrain();
export const ended = (handler: SocketReceiver): void => handler.onEnd();
const closed = (handler: SocketReceiver): void => handler.onClose();
export const closing = (handler: SocketReceiver): void => handler.close();

export type Events = SocketEvents<SocketReceiver | undefined>;

/** Passes the events of a socket to its current receiver. */
export const events: Omit<Events, "open"> = {
  data: (socket, chunk) => handle(socket.data, received, chunk),
  borrowedData: (socket, input) => socket.data?.onBorrowedInput?.(input),
  drain: (socket) => handle(socket.data, drained, undefined),
  end: (socket) => handle(socket.data, ended, undefined),
  close: (socket) => handle(socket.data, closed, undefined),
  error: (socket) => handle(socket.data, closing, undefined),
  owesReply: (socket) => socket.data?.owesReply === true,
};
