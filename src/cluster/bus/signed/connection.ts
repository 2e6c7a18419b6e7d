// An authenticated cluster bus connection. Each side proves that it knows a shared secret, which is
// cluster-bus-secret or the hash of a password, without sending the secret. After this handshake, all data is sent
// in signed chunks, called records.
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
//
// A node with passwords may also accept unsigned peers. Such a node opens unsigned connections, because the peer may
// be a redis-server. A peer that demands a proof replies with the marker alone, and the next connection is signed.
import { readUint } from "../compact/frame.ts";
import { PendingBytes } from "../pending-bytes.ts";
import {
  type BusConnection,
  type BusConnectionUser,
  FOREIGN_BUS,
  foreignBusOf,
  PASSWORD_ADVICE,
  PASSWORD_MARK,
  SIGNED_MARK,
} from "../transport.ts";

/** The cryptographic primitives that a signed connection needs. */
export interface Signer {
  /** Returns the HMAC-SHA-256 of the concatenated parts. */
  sign(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array;
  /** Compares two signatures of equal length in constant time. */
  isSame(a: Uint8Array, b: Uint8Array): boolean;
  randomBytes(count: number): Uint8Array;
}

export interface BusCredentials {
  readonly kind: keyof typeof SCHEMES;
  /** The preferred one first. Without any, no peer is accepted. */
  readonly secrets: readonly Uint8Array[];
  /** True if the connection is signed only if the peer asks for that. */
  readonly isOptional: boolean;
}

/** A node has one secret, or two during a rotation. */
export const MAX_SECRETS = 2;

/** The number of the initiator's proofs is fixed. The texts are the reasons for refusing a link. */
const SCHEMES = {
  secret: {
    mark: SIGNED_MARK,
    proofCount: MAX_SECRETS,
    unsigned: "the peer does not sign its messages: it is a redis-server or has no cluster-bus-secret",
    wrongProof: FOREIGN_BUS.otherSecret,
    closed:
      "the peer closed the connection during authentication; check that both nodes have the same cluster-bus-secret",
  },
  password: {
    mark: PASSWORD_MARK,
    proofCount: 8,
    unsigned: `this node requires a login or is in protected mode, and the peer proves no password. ${PASSWORD_ADVICE}`,
    wrongProof: `the peer does not know the password of an administrator of this node. ${PASSWORD_ADVICE}`,
    closed: `the peer closed the connection during authentication. ${PASSWORD_ADVICE}`,
  },
};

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

const markBytes = (mark: number): Uint8Array => Uint8Array.of(mark >>> 24, mark >>> 16, mark >>> 8, mark);

interface Direction {
  key: Uint8Array;
  /** Number of records signed so far, which is the next sequence number. */
  count: number;
}

export class SignedConnection implements BusConnection, BusConnectionUser {
  handler: BusConnectionUser | undefined;
  /** Called if the peer refuses this unsigned connection, but would accept a signed one. */
  onProofDemanded: (() => void) | undefined;
  /** In the stage `offer`, this node has opened an unsigned connection, and the peer has not replied yet. */
  #stage: "greeting" | "proof" | "records" | "offer" | "unsigned" | "over" = "greeting";
  readonly #scheme: (typeof SCHEMES)["secret"];
  readonly #pending = new PendingBytes();
  /** The handshake messages of both sides, in order. */
  readonly #transcript: Uint8Array[] = [];
  /** Outgoing data that is queued until the peer is authenticated. */
  #unsent: Uint8Array[] = [];
  /** True if the connection must close once `#unsent` has been sent. */
  #isFinishing = false;
  readonly #out: Direction = { key: NOTHING, count: 0 };
  readonly #in: Direction = { key: NOTHING, count: 0 };

  /** @param isInitiator true if this node opened the connection */
  constructor(
    private readonly connection: BusConnection,
    private readonly isInitiator: boolean,
    private readonly credentials: BusCredentials,
    private readonly signer: Signer,
  ) {
    this.#scheme = SCHEMES[credentials.kind];
    if (isInitiator && credentials.isOptional) this.#stage = "offer";
    else if (isInitiator) this.#greet();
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
    if (this.#stage === "offer" || this.#stage === "unsigned") return this.connection.send(bytes);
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
      this.#refuse(this.#scheme.closed);
    this.#stage = "over";
    this.handler?.closed();
  }

  received(chunk: Uint8Array): void {
    if (this.#stage === "unsigned") return this.handler?.received(chunk);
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
      case "offer":
        return this.#readOfferReply();
      case "unsigned":
      case "over":
        return false;
      default:
        return this.#stage satisfies never;
    }
  }

  #greet(): void {
    const greeting = new Uint8Array(MARK_BYTES + NONCE_BYTES);
    greeting.set(markBytes(this.#scheme.mark));
    greeting.set(this.signer.randomBytes(NONCE_BYTES), MARK_BYTES);
    this.#sendHandshake(greeting);
  }

  #sendHandshake(message: Uint8Array): void {
    this.#transcript.push(message);
    this.connection.send(message);
  }

  /** Returns the first bytes from the peer without consuming them, or undefined if too few have arrived. */
  #peekMark(): number | undefined {
    const pending = this.#pending;
    if (pending.length >= MARK_BYTES) return readUint(pending.bytes, pending.start, MARK_BYTES);
    pending.keep();
    return undefined;
  }

  #readOfferReply(): false {
    const mark = this.#peekMark();
    if (mark === undefined) return false;
    if (mark !== this.#scheme.mark) return this.#continueUnsigned();
    this.onProofDemanded?.();
    this.close();
    return false;
  }

  #continueUnsigned(): false {
    this.#open("unsigned");
    this.handler?.received(this.#pending.take(this.#pending.length)!);
    return false;
  }

  #readGreeting(): boolean {
    const mark = this.#peekMark();
    if (mark === undefined) return false;
    if (mark !== this.#scheme.mark)
      return this.credentials.isOptional ? this.#continueUnsigned() : this.#refuseMark(mark);
    const greeting = this.#pending.take(MARK_BYTES + NONCE_BYTES);
    if (greeting === undefined) return false;
    this.#transcript.push(greeting.slice());
    this.#stage = "proof";
    const { secrets } = this.credentials;
    // Random padding hides the number of secrets.
    const secretAt = (i: number): Uint8Array => secrets[i] ?? this.signer.randomBytes(NONCE_BYTES);
    if (this.isInitiator) this.#prove(Array.from({ length: this.#scheme.proofCount }, (_, i) => secretAt(i)));
    else this.#greet();
    return true;
  }

  #refuseMark(mark: number): false {
    if (this.credentials.kind === "secret") return this.#refuse(this.#scheme.unsigned);
    const foreign = foreignBusOf(mark);
    if (foreign === undefined && !this.isInitiator) this.connection.send(markBytes(PASSWORD_MARK));
    return this.#refuse(foreign ?? this.#scheme.unsigned);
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
    const proofs = this.#pending.take(SIGNATURE_BYTES * (this.isInitiator ? 1 : this.#scheme.proofCount));
    if (proofs === undefined) return false;
    const secret = this.credentials.secrets.find((known) => {
      const expected = this.#proof(known, !this.isInitiator);
      for (let at = 0; at < proofs.length; at += SIGNATURE_BYTES)
        if (this.signer.isSame(proofs.subarray(at, at + SIGNATURE_BYTES), expected)) return true;
      return false;
    });
    if (secret === undefined) return this.#refuse(this.#scheme.wrongProof);
    this.#transcript.push(proofs.slice());
    if (!this.isInitiator) this.#prove([secret]);
    this.#out.key = this.#derive(secret, KEY, this.isInitiator);
    this.#in.key = this.#derive(secret, KEY, !this.isInitiator);
    this.#open("records");
    return true;
  }

  #open(stage: "records" | "unsigned"): void {
    this.#stage = stage;
    for (const bytes of this.#unsent.splice(0)) this.send(bytes);
    if (this.#isFinishing) this.finish();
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
