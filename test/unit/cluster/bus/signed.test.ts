// Tests cluster bus connections that are signed with cluster-bus-secret, against a simulated man in the
// middle who alters, replays, drops and injects data. After the handshake, data travels in records: pieces
// that each have a length and a signature.
import { Buffer } from "node:buffer";
import { expect, test } from "bun:test";
import { type BusCredentials, SignedConnection } from "../../../../src/cluster/bus/signed/connection.ts";
import type { BusConnection, BusConnectionUser } from "../../../../src/cluster/bus/transport.ts";
import { hmac, isSameSecret } from "../../../../src/io/hash.ts";
import { randomBytes } from "../../../../src/io/random.ts";

const signer = { sign: hmac, isSame: isSameSecret, randomBytes };

/**
 * One end of an in-memory connection. It records the bytes that it has sent and the data that it has
 * received.
 */
class End implements BusConnection, BusConnectionUser {
  readonly localAddress = "10.0.0.1";
  readonly remoteAddress = "10.0.0.2";
  readonly queuedBytes = 0;
  isClosed = false;
  handler: BusConnectionUser | undefined;
  readonly sent: Uint8Array[] = [];
  receivedText = "";
  reason: string | undefined;
  readonly signed: SignedConnection;

  constructor(isOutbound: boolean, secrets: readonly string[], kind: BusCredentials["kind"] = "secret") {
    const keys = secrets.map((secret) => Buffer.from(secret));
    this.signed = new SignedConnection(this, isOutbound, { kind, secrets: keys, isOptional: false }, signer);
    this.signed.handler = this;
  }

  send(bytes: Uint8Array): void {
    this.sent.push(bytes.slice());
  }

  received(chunk: Uint8Array): void {
    this.receivedText += Buffer.from(chunk).toString("latin1");
  }

  refused(reason: string): void {
    this.reason = reason;
    this.signed.close();
  }

  finish(): void {
    this.close();
  }

  close(): void {
    this.isClosed = true;
  }

  closed(): void {}

  sendText(text: string): void {
    this.signed.send(Buffer.from(text));
  }

  /** Returns and clears the bytes sent since the last call. */
  take(): Buffer {
    return Buffer.concat(this.sent.splice(0));
  }
}

type Middle = (bytes: Buffer, from: End) => readonly Uint8Array[];

const honest: Middle = (bytes) => [bytes];

/** Delivers bytes in both directions, through `middle`, until neither end has more to send. */
function exchange(ends: readonly [End, End], middle = honest): void {
  for (let isSilent = false; !isSilent;) {
    isSilent = true;
    for (const [from, to] of [ends, ends.toReversed() as [End, End]] as const) {
      const bytes = from.take();
      if (bytes.length > 0) isSilent = false;
      if (bytes.length > 0)
        for (const chunk of middle(bytes, from)) if (!to.isClosed) to.signed.received(chunk);
    }
  }
}

function pair(ours: readonly string[] = ["secret"], theirs = ours): [End, End] {
  return [new End(true, ours), new End(false, theirs)];
}

/** Returns two ends that have completed authentication. */
function authenticatedPair(): [End, End] {
  const ends = pair();
  exchange(ends);
  return ends;
}

test("data arrives in both directions however it is split, and data sent before authentication is queued", () => {
  const ends = pair();
  const [a, b] = ends;
  const long = "long ".repeat(50_000);
  a.sendText("early");
  b.sendText("too");
  exchange(ends, (bytes) => Array.from(bytes, (byte) => Uint8Array.of(byte)));
  expect([a.receivedText, b.receivedText]).toEqual(["too", "early"]);
  a.sendText(long);
  exchange(ends);
  expect(b.receivedText).toBe(`early${long}`);
  expect([a.reason, b.reason]).toEqual([undefined, undefined]);
});

test("a partial record is copied out of the chunk that delivered it", () => {
  const [a, b] = authenticatedPair();
  a.sendText("in two parts");
  const bytes = a.take();
  const chunk = Uint8Array.from(bytes.subarray(0, 20));
  b.signed.received(chunk);
  chunk.fill(0);
  b.signed.received(bytes.subarray(20));
  expect(b.receivedText).toBe("in two parts");
});

test("a connection finished before authentication closes only after its queued data is sent", () => {
  for (const side of [0, 1] as const) {
    const ends = pair();
    const [from, to] = [ends[side]!, ends[1 - side]!];
    from.sendText("last words");
    from.signed.finish();
    expect(from.isClosed).toBeFalse();
    exchange(ends);
    expect([to.receivedText, from.isClosed]).toEqual(["last words", true]);
  }
});

test("a finished connection also closes if the peer fails authentication", () => {
  const [a, b] = pair(["secret"], ["guess"]);
  a.sendText("last words");
  a.signed.finish();
  b.signed.finish(); // this end has no queued data
  expect(b.isClosed).toBeTrue();
  a.signed.received(new Uint8Array(20));
  expect([a.isClosed, a.reason]).toEqual([true, undefined]);
});

test.each([
  ["the connecting side", 0, 99],
  ["the accepting side", 1, 83],
] as const)("altering any byte from %s is detected, during and after the handshake", (_, side, length) => {
  /**
   * Sends two words in each direction. Flips one bit of the byte at offset `place` in the output of
   * `ends[side]`.
   */
  const exchangeWithBitFlip = (place: number): [End, End] => {
    const ends = pair();
    let at = place;
    const alter: Middle = (bytes, from) => {
      if (from !== ends[side]) return [bytes];
      if (at >= 0 && at < bytes.length) bytes[at]! ^= 1 << (place & 7);
      at -= bytes.length;
      return [bytes];
    };
    for (const word of ["first", "second"]) {
      for (const end of ends) end.sendText(word);
      exchange(ends, alter);
    }
    return ends;
  };
  for (let place = 0; place < length; place++) {
    const ends = exchangeWithBitFlip(place);
    const victim = ends[1 - side]!;
    expect(["", "first"]).toContain(victim.receivedText);
    // An increased length field makes the receiver wait for more data. Supply that data, so that the
    // signature check runs.
    if (ends.every(({ reason }) => reason === undefined)) victim.signed.received(new Uint8Array(0x1_0000));
    expect(ends.some(({ reason }) => reason !== undefined)).toBeTrue();
  }
  expect(exchangeWithBitFlip(length)[1 - side]!.receivedText).toBe("firstsecond");
});

test.each<[string, (pieces: readonly [Uint8Array, Uint8Array]) => readonly Uint8Array[], string]>([
  ["repeated", ([one, two]) => [one, one, two], "1"],
  ["reordered", ([one, two]) => [two, one], ""],
  ["sent after a dropped one", ([, two]) => [two], ""],
])("a record that is %s is rejected", (_, order, receivedText) => {
  const [a, b] = authenticatedPair();
  a.sendText("1");
  const one = a.take();
  a.sendText("2");
  for (const piece of order([one, a.take()])) b.signed.received(piece);
  expect(b.receivedText).toBe(receivedText);
  expect(b.reason).toContain("invalid signature");
  expect(b.isClosed).toBeTrue();
});

test("data reflected back to its sender is rejected", () => {
  const [a] = authenticatedPair();
  a.sendText("1");
  a.signed.received(a.take());
  expect([a.receivedText, a.isClosed]).toEqual(["", true]);
  for (const isOutbound of [true, false]) {
    const alone = new End(isOutbound, ["secret"]);
    if (!isOutbound) alone.signed.received(new End(true, ["secret"]).take());
    for (let bytes = alone.take(); bytes.length > 0; bytes = alone.take()) alone.signed.received(bytes);
    expect(alone.receivedText).toBe("");
    expect(alone.reason ?? "it waits for more").toBe(
      isOutbound ? "the peer does not know this node's cluster-bus-secret" : "it waits for more",
    );
  }
});

test("recorded traffic cannot be replayed or injected into another connection", () => {
  const [a, b] = pair();
  const recording: Buffer[] = [];
  a.sendText("1");
  exchange([a, b], (bytes, from) => {
    if (from === a) recording.push(bytes);
    return [bytes];
  });
  expect(b.receivedText).toBe("1");
  const again = new End(false, ["secret"]);
  for (const bytes of recording) again.signed.received(bytes);
  expect([again.receivedText, again.reason]).toEqual([
    "",
    "the peer does not know this node's cluster-bus-secret",
  ]);
  const [, other] = authenticatedPair();
  a.sendText("2");
  other.signed.received(a.take());
  expect([other.receivedText, other.isClosed]).toEqual(["", true]);
});

test("a peer with a different secret or without signatures receives no data", () => {
  const ends = pair(["secret"], ["another"]);
  for (const end of ends) end.sendText("1");
  exchange(ends);
  expect(ends.map(({ receivedText }) => receivedText)).toEqual(["", ""]);
  expect(ends[1].reason).toBe("the peer does not know this node's cluster-bus-secret");
  ends[0].signed.closed();
  expect(ends[0].reason).toContain("the peer closed the connection during authentication");
  const open = new End(false, ["secret"]);
  open.signed.received(Buffer.from("RCmb".padEnd(2256)));
  expect(open.reason).toContain("a redis-server or has no cluster-bus-secret");
  expect(open.take().length).toBe(0);
});

test("the accepting side sends no proof until the connecting side has sent one", () => {
  const [a, b] = pair();
  b.signed.received(a.take());
  expect(b.take().length).toBe(20);
});

test("the secret can be rotated node by node, through a stage with both secrets", () => {
  const stages = [["old"], ["new", "old"], ["new"]];
  for (const [i, ours] of stages.entries()) {
    for (const [j, theirs] of stages.entries()) {
      const ends = pair(ours, theirs);
      ends[0].sendText("1");
      exchange(ends);
      expect(ends[1].receivedText).toBe(Math.abs(i - j) < 2 ? "1" : "");
    }
  }
});

test("a peer with a wrong password receives only a nonce, and an unsigned peer only the marker", () => {
  const [guesser, server] = [new End(true, ["guess"], "password"), new End(false, ["secret"], "password")];
  let byteCount = 0;
  exchange([guesser, server], (bytes, from) => {
    if (from === server) byteCount += bytes.length;
    return [bytes];
  });
  expect([byteCount, server.isClosed]).toEqual([4 + 16, true]);
  const other = new End(false, ["secret"], "password");
  other.signed.received(Buffer.from("RCmb"));
  expect([other.take().toString(), other.receivedText, other.isClosed]).toEqual(["SMp1", "", true]);
});
