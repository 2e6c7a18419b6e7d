// Copies bytes between a real socket and one end of an in-memory connection, with back-pressure in both directions.
import type { EventEmitter } from "node:events";
import type { RawSocket } from "../transport/transport.ts";

/** The part of `net.Socket` that the relay and the gateway use. */
export interface RealSocket extends EventEmitter {
  readonly destroyed: boolean;
  readonly readableEnded: boolean;
  readonly writable: boolean;
  write(bytes: Uint8Array | string): boolean;
  pause(): this;
  resume(): void;
  end(): void;
  destroySoon(): void;
  destroy(): void;
}

/** Handles the events of the in-memory end. The real socket must be paused, and must allow a half-open connection. */
export class Relay {
  /** Input from the real socket that the in-memory end has not accepted yet. */
  #unsent: Uint8Array | undefined;

  constructor(private readonly socket: RealSocket) {}

  /** @param first the bytes that precede the real socket's further input */
  open(memory: RawSocket<unknown>, first: Uint8Array): void {
    this.socket
      .on("data", (bytes: Uint8Array) => this.#forward(memory, bytes))
      .on("drain", () => memory.resume())
      .on("end", () => this.#forwardEnd(memory))
      .on("close", () => this.#forwardEnd(memory));
    this.#forward(memory, first);
  }

  #forward(memory: RawSocket<unknown>, bytes: Uint8Array): void {
    const count = memory.write(bytes, 0, bytes.length);
    this.#unsent = count >= 0 && count < bytes.length ? bytes.subarray(count) : undefined;
    if (this.#unsent === undefined) this.socket.resume();
    else this.socket.pause();
    this.#forwardEnd(memory);
  }

  #forwardEnd(memory: RawSocket<unknown>): void {
    if (this.#unsent !== undefined) return;
    if (this.socket.destroyed) memory.terminate();
    else if (this.socket.readableEnded) memory.shutdown();
  }

  data(memory: RawSocket<unknown>, bytes: Uint8Array): void {
    if (this.socket.writable && !this.socket.write(bytes)) memory.pause();
  }

  drain(memory: RawSocket<unknown>): void {
    if (this.#unsent !== undefined) this.#forward(memory, this.#unsent);
  }

  end(): void {
    this.socket.end();
  }

  /** `close` follows. */
  error(): void {}

  close(): void {
    if (!this.socket.destroyed) this.socket.destroySoon();
  }

  /** The relay cannot know whether a reply is due, so the connection always keeps the process alive, like a real one. */
  owesReply(): boolean {
    return true;
  }
}
