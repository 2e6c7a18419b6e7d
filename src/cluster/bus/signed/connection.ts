// An authenticated cluster bus connection (cluster-bus-secret). Each side proves that it knows the shared
// secret without sending the secret. After this handshake, all data is sent in signed chunks, called records.
// A record is delivered only if it was signed for this connection, direction and position. Data therefore
// cannot be altered, dropped, replayed, reflected or taken from another connection.
//
//   initiator                                   acceptor
//     marker, nonce                        ──▶
//                                          ◀──    marker, nonce
//     a proof for each secret it knows     ──▶
//                                          ◀──    a proof for the first secret that both know
//     records: length, signature, bytes    ◀─▶    records
//
// Proofs and signatures are HMACs. A proof covers its sender's role and the handshake so far, including both
// nonces, which are new for each connection. The initiator sends its proofs first, so an unauthenticated
// client gets nothing to test guessed secrets against. Each direction has its own record key, derived from
// the secret and the whole handshake. A record's signature also covers its sequence number.
import { readUint } from "../compact/frame.ts";
import { PendingBytes } from "../pending-bytes.ts";
import { type BusConnection, type BusConnectionUser, FOREIGN_BUS } from "../transport.ts";

/** The cryptographic primitives that a signed connection needs. */
export interface Signer {
  /** Returns the HMAC-SHA-256 of the concatenated parts. */
  sign(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array;
  /** Compares two signatures of equal length in constant time. */
  isSame(a: Uint8Array, b: Uint8Array): boolean;
  randomBytes(count: number): Uint8Array;
}

/** The first bytes of a signed connection, "SMb1". No unsigned frame starts with them. */
export const SIGNED_MARK = 0x534d6231;
/** A node has one secret, or two during a rotation. */
export const MAX_SECRETS = 2;

const MARK_BYTES = 4;
const NONCE_BYTES = 16;
const SIGNATURE_BYTES = 16;
const LENGTH_BYTES = 2;
/**
 * Maximum payload of a record in bytes. Longer data is split into several records. This limits how much the
 * receiver buffers before it can verify a signature.
 */
const MAX_RECORD_BYTES = 0xffff;

// Domain separation. Whenever a secret is used as an HMAC key, the input starts with one byte that identifies
// the purpose: PROOF or KEY for the acceptor, and PROOF + 1 or KEY + 1 for the initiator.
const PROOF = 0;
const KEY = 2;

const NOTHING: Uint8Array = new Uint8Array(0);

interface Direction {
  key: Uint8Array;
  /** Number of records signed so far, which is the next sequence number. */
  count: number;
}

export class SignedConnection implements BusConnection, BusConnectionUser {
  handler: BusConnectionUser | undefined;
  #stage: "greeting" | "proof" | "records" | "over" = "greeting";
  readonly #pending = new PendingBytes();
  /** The handshake messages of both sides, in order. */
  readonly #transcript: Uint8Array[] = [];
  /** Outgoing data that is queued until the peer is authenticated. */
  #unsent: Uint8Array[] = [];
  /** True if the connection must close once `#unsent` has been sent. */
  #isFinishing = false;
  readonly #out: Direction = { key: NOTHING, count: 0 };
  readonly #in: Direction = { key: NOTHING, count: 0 };

  /**
   * @param isInitiator true if this node opened the connection
   * @param secrets this node's secrets, the preferred one first
   */
  constructor(
    private readonly connection: BusConnection,
    private readonly isInitiator: boolean,
    private readonly secrets: readonly Uint8Array[],
    private readonly signer: Signer,
  ) {
    if (isInitiator) this.#greet();
  }

  get localAddress(): string {
    return this.connection.localAddress;
  }

  get remoteAddress(): string {
    return this.connection.remoteAddress;
  }

  get queuedBytes(): number {
    return this.#unsent.reduce((sum, { length }) => sum + length, this.connection.queuedBytes);
  }

  get isClosed(): boolean {
    return this.connection.isClosed;
  }

  send(bytes: Uint8Array): void {
    if (this.#stage !== "records") {
      this.#unsent.push(bytes);
      return;
    }
    for (let at = 0; at < bytes.length; at += MAX_RECORD_BYTES) {
      const record = bytes.subarray(at, at + MAX_RECORD_BYTES);
      const head = new Uint8Array(LENGTH_BYTES + SIGNATURE_BYTES);
      head[0] = record.length >> 8;
      head[1] = record.length;
      head.set(this.#signRecord(this.#out, record), LENGTH_BYTES);
      this.connection.send(head);
      this.connection.send(record);
    }
  }

  close(): void {
    this.#stage = "over";
    this.connection.close();
  }

  finish(): void {
    this.#isFinishing = this.#stage !== "over" && this.#unsent.length > 0;
    if (this.#isFinishing) return;
    this.#stage = "over";
    this.connection.finish();
  }

  closed(): void {
    // A peer that rejects the handshake closes the connection without giving a reason.
    if (this.isInitiator && (this.#stage === "greeting" || this.#stage === "proof"))
      this.#refuse(
        "the peer closed the connection during authentication; check that both nodes have the same cluster-bus-secret",
      );
    this.#stage = "over";
    this.handler?.closed();
  }

  received(chunk: Uint8Array): void {
    this.#pending.add(chunk);
    while (this.#read());
  }

  /**
   * Processes the next handshake message or record.
   * @returns true if more may be available
   */
  #read(): boolean {
    switch (this.#stage) {
      case "greeting":
        return this.#readGreeting();
      case "proof":
        return this.#readProof();
      case "records":
        return this.#readRecord();
      case "over":
        return false;
      default:
        return this.#stage satisfies never;
    }
  }

  #greet(): void {
    const greeting = new Uint8Array(MARK_BYTES + NONCE_BYTES);
    new DataView(greeting.buffer).setUint32(0, SIGNED_MARK);
    greeting.set(this.signer.randomBytes(NONCE_BYTES), MARK_BYTES);
    this.#sendHandshake(greeting);
  }

  #sendHandshake(message: Uint8Array): void {
    this.#transcript.push(message);
    this.connection.send(message);
  }

  #readGreeting(): boolean {
    const greeting = this.#pending.take(MARK_BYTES + NONCE_BYTES);
    if (greeting === undefined) return false;
    if (readUint(greeting, 0, MARK_BYTES) !== SIGNED_MARK)
      return this.#refuse(
        "the peer does not sign its messages: it is a redis-server or has no cluster-bus-secret",
      );
    this.#transcript.push(greeting.slice());
    this.#stage = "proof";
    if (this.isInitiator)
      this.#prove(Array.from({ length: MAX_SECRETS }, (_, i) => this.secrets[i] ?? this.secrets[0]!));
    else this.#greet();
    return true;
  }

  #prove(secrets: readonly Uint8Array[]): void {
    const proofs = new Uint8Array(secrets.length * SIGNATURE_BYTES);
    for (const [i, secret] of secrets.entries())
      proofs.set(this.#proof(secret, this.isInitiator), i * SIGNATURE_BYTES);
    this.#sendHandshake(proofs);
  }

  #proof(secret: Uint8Array, isForInitiator: boolean): Uint8Array {
    return this.#derive(secret, PROOF, isForInitiator).subarray(0, SIGNATURE_BYTES);
  }

  #readProof(): boolean {
    const proofs = this.#pending.take(SIGNATURE_BYTES * (this.isInitiator ? 1 : MAX_SECRETS));
    if (proofs === undefined) return false;
    const secret = this.secrets.find((known) => {
      const expected = this.#proof(known, !this.isInitiator);
      for (let at = 0; at < proofs.length; at += SIGNATURE_BYTES)
        if (this.signer.isSame(proofs.subarray(at, at + SIGNATURE_BYTES), expected)) return true;
      return false;
    });
    if (secret === undefined) return this.#refuse(FOREIGN_BUS.otherSecret);
    this.#transcript.push(proofs.slice());
    if (!this.isInitiator) this.#prove([secret]);
    this.#out.key = this.#derive(secret, KEY, this.isInitiator);
    this.#in.key = this.#derive(secret, KEY, !this.isInitiator);
    this.#stage = "records";
    for (const bytes of this.#unsent.splice(0)) this.send(bytes);
    if (this.#isFinishing) this.finish();
    return true;
  }

  #readRecord(): boolean {
    const { bytes, start, length: pendingBytes } = this.#pending;
    const head = LENGTH_BYTES + SIGNATURE_BYTES;
    const length = readUint(bytes, start, LENGTH_BYTES);
    if (pendingBytes < head + length) {
      this.#pending.keep();
      return false;
    }
    const signature = bytes.subarray(start + LENGTH_BYTES, start + head);
    const record = bytes.subarray(start + head, start + head + length);
    if (!this.signer.isSame(signature, this.#signRecord(this.#in, record)))
      return this.#refuse("invalid signature: the data was altered, replayed or sent by another party");
    this.#pending.skip(head + length);
    this.handler?.received(record);
    return true;
  }

  #signRecord(direction: Direction, record: Uint8Array): Uint8Array {
    const sequence = new DataView(new ArrayBuffer(8));
    sequence.setBigUint64(0, BigInt(direction.count++));
    const signature = this.signer.sign(direction.key, new Uint8Array(sequence.buffer), record);
    return signature.subarray(0, SIGNATURE_BYTES);
  }

  #derive(secret: Uint8Array, use: number, isForInitiator: boolean): Uint8Array {
    return this.signer.sign(secret, Uint8Array.of(use + Number(isForInitiator)), ...this.#transcript);
  }

  #refuse(reason: string): false {
    this.#stage = "over";
    // After `finish`, the handler no longer tracks the connection and would not close it, so close it here.
    if (this.#isFinishing) this.close();
    else this.handler?.refused?.(reason);
    return false;
  }
}
