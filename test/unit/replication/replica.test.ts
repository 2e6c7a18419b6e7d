// Tests the state machine of a replica's link to its master: handshake, full sync, partial resync, timeouts
// and reconnection.
import { describe, expect, test } from "bun:test";
import { ReplicaMachine } from "../../../src/replication/replica.ts";
import type { ReplicaEffect } from "../../../src/replication/replica-events.ts";

const ID = "c".repeat(40);
const MARK = "m".repeat(40);
/** Maximum bytes of the replication stream that are buffered while the RDB loads. */
const BUFFER_LIMIT = 80_000;
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);

/**
 * A replica state machine with a simulated environment and clock. The methods return its effects as short
 * strings.
 */
class Harness {
  environment = {
    isLoading: false,
    replId: undefined as string | undefined,
    offset: 0,
    syncedOffset: undefined as number | undefined,
    member: undefined as string | undefined,
    masterId: undefined,
    suppressesAcks: false,
    isFailingOver: false,
    port: 7001,
    announceIp: undefined as string | undefined,
    user: undefined as string | undefined,
    password: undefined as string | undefined,
    timeoutMs: 60_000,
  };
  readonly machine = new ReplicaMachine(this.environment, BUFFER_LIMIT);
  nowMs = 1000;

  replicate(): string[] {
    return words(this.machine.step({ type: "replicate", host: "10.0.0.1", port: 7000 }, this.nowMs));
  }
  connected(): string[] {
    return words(this.machine.step({ type: "connected" }, this.nowMs));
  }
  receive(value: string): string[] {
    return words(this.machine.step({ type: "received", bytes: bytes(value) }, this.nowMs));
  }
  closed(): string[] {
    return words(this.machine.step({ type: "closed", reason: "connection reset" }, this.nowMs));
  }
  loaded(): string[] {
    return words(this.machine.step({ type: "loaded" }, this.nowMs));
  }
  tickAfter(ms: number): string[] {
    this.nowMs += ms;
    return words(this.machine.step({ type: "tick" }, this.nowMs));
  }
  /** Runs the handshake up to PSYNC. */
  handshake(): string[] {
    this.replicate();
    this.connected();
    this.receive("+PONG\r\n");
    return this.receive("+OK\r\n+OK\r\n-ERR Unrecognized REPLCONF option: version\r\n");
  }
  online(): void {
    this.handshake();
    this.receive(`+FULLRESYNC ${ID} 10\r\n$4\r\nRDB!`);
    this.environment.replId = ID;
    this.environment.offset = 10;
    this.loaded();
    expect(this.machine.state).toBe("connected");
  }
}

function words(effects: readonly ReplicaEffect[]): string[] {
  return effects
    .filter((effect) => effect.type !== "log")
    .map((effect) => {
      switch (effect.type) {
        case "connect":
          return `connect ${effect.host}:${effect.port}`;
        case "send":
          return `send ${text(effect.bytes)
            .replace(/^\*\d+\r\n|\$\d+\r\n/g, "")
            .trim()
            .replace(/\r\n/g, " ")}`;
        case "rdbStart":
          return `rdbStart ${effect.replId} ${effect.offset} ${effect.size}`;
        case "rdbData":
        case "stream":
          return `${effect.type} ${text(effect.bytes)}`;
        case "partialResync":
          return `partialResync ${effect.replId}`;
        default:
          return effect.type;
      }
    });
}

describe("a replica", () => {
  test("completes the handshake, loads an RDB of known size and then applies the buffered stream", () => {
    const harness = new Harness();
    expect(harness.replicate()).toEqual(["connect 10.0.0.1:7000"]);
    expect(harness.connected()).toEqual(["send PING"]);
    expect(harness.receive("+PO")).toEqual([]);
    expect(harness.receive("NG\r\n")).toEqual([
      "send REPLCONF listening-port 7001",
      "send REPLCONF capa eof capa psync2 capa slotmesh-level:2 capa slotmesh-aliases capa slotmesh-rdb-14 capa slotmesh-json-bloom capa slotmesh-series-sketches capa slotmesh-vector-sets capa slotmesh-suggestions",
      "send REPLCONF version 9.0.0",
    ]);
    expect(harness.receive("+OK\r\n")).toEqual([]);
    expect(harness.receive("+OK slotmesh-level:2\r\n+OK\r\n")).toEqual(["send PSYNC ? -1"]);
    expect(harness.receive(`+FULLRESYNC ${ID} 77\r\n`)).toEqual([]);
    expect(harness.machine.state).toBe("sync");
    expect(harness.receive("\n\n$8\r\nREDI")).toEqual([`rdbStart ${ID} 77 8`, "rdbData REDI"]);
    expect(harness.machine.transferProgress).toEqual({ received: 4, total: 8 });
    expect(harness.receive("S010*1\r\n")).toEqual(["rdbData S010", "rdbEnd"]);
    expect(harness.receive("more")).toEqual([]);
    harness.environment.offset = 77;
    expect(harness.loaded()).toEqual(["send REPLCONF ACK 77", "stream *1\r\n", "stream more"]);
    expect(harness.receive("*1\r\n")).toEqual(["stream *1\r\n"]);
  });

  const unknown = (option: string): string => `-ERR Unrecognized REPLCONF option: ${option}\r\n`;
  test.each([
    ["Valkey", unknown("SEARCH") + unknown("SERIES"), "send PSYNC ? -1"],
    ["protocol level 1", "-ERR syntax error\r\n-ERR needs cluster mode\r\n", "send PSYNC ? -1"],
    ["an older slotmesh", `-ERR syntax error\r\n${unknown("SERIES")}`, "disconnect"],
  ])("probes a master that announces no protocol level: %s", (_, replies, outcome) => {
    const harness = new Harness();
    harness.replicate();
    harness.connected();
    harness.receive("+PONG\r\n");
    expect(harness.receive("+OK\r\n".repeat(3))).toEqual([
      "send REPLCONF SEARCH - - -",
      "send REPLCONF SERIES - - -",
    ]);
    expect(harness.receive(replies)).toEqual([outcome]);
  });

  test("loads an RDB with an EOF marker and acknowledges at once", () => {
    const harness = new Harness();
    harness.handshake();
    const effects = harness.receive(`+FULLRESYNC ${ID} 0\r\n\n$EOF:${MARK}\r\nbody${MARK}`);
    expect(effects).toEqual([`rdbStart ${ID} 0 undefined`, "rdbData body", "rdbEnd"]);
    expect(harness.loaded()).toEqual(["send REPLCONF ACK 0"]);
  });

  test("authenticates with and without a user name, and retries later if rejected", () => {
    const harness = new Harness();
    harness.environment.password = "secret";
    harness.environment.announceIp = "192.168.1.9";
    harness.replicate();
    harness.connected();
    expect(harness.receive("-NOAUTH Authentication required.\r\n")).toEqual([
      "send AUTH secret",
      "send REPLCONF listening-port 7001",
      "send REPLCONF ip-address 192.168.1.9",
      "send REPLCONF capa eof capa psync2 capa slotmesh-level:2 capa slotmesh-aliases capa slotmesh-rdb-14 capa slotmesh-json-bloom capa slotmesh-series-sketches capa slotmesh-vector-sets capa slotmesh-suggestions",
      "send REPLCONF version 9.0.0",
    ]);
    expect(harness.receive("-WRONGPASS invalid username-password pair\r\n")).toEqual(["disconnect"]);
    expect(harness.machine.state).toBe("connect");
    harness.environment.user = "copier";
    expect(harness.tickAfter(100)).toEqual(["connect 10.0.0.1:7000"]);
    harness.connected();
    expect(harness.receive("+PONG\r\n")[0]).toBe("send AUTH copier secret");
    // The handshake continues if an old master rejects a REPLCONF option.
    expect(harness.receive("+OK\r\n+OK\r\n-ERR unknown\r\n+OK slotmesh-level:2\r\n+OK\r\n")).toEqual([
      "send PSYNC ? -1",
    ]);
  });

  test("requests a partial resync and adopts the master's new replication ID", () => {
    const harness = new Harness();
    harness.environment.replId = ID;
    harness.environment.offset = 500;
    expect(harness.handshake()).toEqual([`send PSYNC ${ID} 501`]);
    const next = "d".repeat(40);
    expect(harness.receive(`+CONTINUE ${next}\r\n*1\r\n`)).toEqual([
      `partialResync ${next}`,
      "send REPLCONF ACK 500",
      "stream *1\r\n",
    ]);
    harness.closed();
    harness.tickAfter(100);
    harness.connected();
    harness.receive("+PONG\r\n");
    harness.receive("+OK\r\n+OK slotmesh-level:2\r\n+OK\r\n");
    expect(harness.receive("+CONTINUE\r\n")).toEqual(["partialResync undefined", "send REPLCONF ACK 500"]);
  });

  test.each([
    "-NOMASTERLINK Can't SYNC while not connected with my master",
    "-LOADING Redis is loading",
    "-NOAUTH x",
  ])("retries later after %s", (line) => {
    const harness = new Harness();
    harness.handshake();
    expect(harness.receive(`${line}\r\n`)).toEqual(["disconnect"]);
    expect(harness.tickAfter(99)).toEqual([]);
    expect(harness.tickAfter(1)).toEqual(["connect 10.0.0.1:7000"]);
  });

  test.each([
    `+FULLRESYNC ${ID} 99999999999999999999999`,
    `+FULLRESYNC ${ID} 9007199254740993`,
    `+FULLRESYNC ${ID} -1`,
    `+FULLRESYNC ${ID} 1e5`,
    `+FULLRESYNC ${ID}`,
    `+FULLRESYNC ${"z".repeat(40)} 5`,
    "+FULLRESYNC",
    `+CONTINUE ${ID}`, // the replica has no history to continue
    "+CONTINUE",
    "+OK",
    "*3",
    "$5",
  ])("disconnects from a master that replies %s", (line) => {
    const harness = new Harness();
    harness.handshake();
    expect(harness.receive(`${line}\r\n`)).toEqual(["disconnect"]);
    expect(harness.tickAfter(100)).toEqual(["connect 10.0.0.1:7000"]);
  });

  test.each([`+CONTINUE ${"z".repeat(40)}`, "+CONTINUE 5", `+CONTINUE ${ID}${ID}`])(
    "disconnects if CONTINUE has an invalid replication ID: %s",
    (line) => {
      const harness = new Harness();
      harness.environment.replId = ID;
      harness.handshake();
      expect(harness.receive(`${line}\r\n`)).toEqual(["disconnect"]);
    },
  );

  test("falls back to SYNC when PSYNC is unknown", () => {
    const harness = new Harness();
    harness.handshake();
    expect(harness.receive("-ERR unknown command 'PSYNC'\r\n")).toEqual(["send SYNC"]);
    expect(harness.receive("$2\r\nxy")).toEqual(["rdbStart undefined 0 2", "rdbData xy", "rdbEnd"]);
  });

  test("probes a silent master, but not one that sends keepalives before the RDB", () => {
    const harness = new Harness();
    harness.handshake();
    for (let i = 0; i < 5; i++) {
      expect(harness.tickAfter(2999)).toEqual([]);
      harness.receive("\n");
    }
    expect(harness.tickAfter(3000)).toEqual(["send "]);
  });

  test("sends an ACK every second and on request", () => {
    const harness = new Harness();
    harness.online();
    expect(harness.tickAfter(900)).toEqual([]);
    harness.environment.offset = 42;
    expect(harness.tickAfter(100)).toEqual(["send REPLCONF ACK 42"]);
    expect(words(harness.machine.step({ type: "acknowledge" }, harness.nowMs))).toEqual([
      "send REPLCONF ACK 42",
    ]);
    expect(harness.tickAfter(999)).toEqual([]);
    harness.environment.syncedOffset = 41; // the replica has an AOF
    expect(harness.tickAfter(1)).toEqual(["send REPLCONF ACK 42 FACK 41"]);
  });

  test("times out an unresponsive master in every phase", () => {
    const phases: ((harness: Harness) => void)[] = [
      (harness) => harness.replicate(),
      (harness) => [harness.replicate(), harness.connected()],
      (harness) => [harness.replicate(), harness.connected(), harness.receive("+PONG\r\n")],
      (harness) => harness.handshake(),
      (harness) => [harness.handshake(), harness.receive(`+FULLRESYNC ${ID} 0\r\n$10\r\nx`)],
      (harness) => harness.online(),
    ];
    for (const reach of phases) {
      const harness = new Harness();
      reach(harness);
      expect(harness.tickAfter(60_000).filter((word) => word === "disconnect")).toEqual([]);
      expect(harness.tickAfter(1)).toEqual(["disconnect"]);
      expect(harness.machine.state).toBe("connect");
    }
  });

  test("sends keepalives while loading, however long that takes", () => {
    const harness = new Harness();
    harness.handshake();
    harness.receive(`+FULLRESYNC ${ID} 0\r\n$1\r\nx`);
    expect(harness.tickAfter(100_000)).toEqual(["send "]);
    expect(harness.machine.state).toBe("sync");
  });

  test("sends at most one keepalive per second", () => {
    const harness = new Harness();
    harness.handshake();
    expect(harness.tickAfter(3000)).toEqual(["send "]);
    expect(harness.tickAfter(999)).toEqual([]);
    expect(harness.tickAfter(1)).toEqual(["send "]);
  });

  test("reconnects with exponential backoff, up to one second", () => {
    const harness = new Harness();
    harness.replicate();
    const waits: number[] = [];
    for (let i = 0; i < 6; i++) {
      harness.closed();
      let waited = 0;
      while (harness.tickAfter(50).length === 0) waited += 50;
      waits.push(waited + 50);
    }
    expect(waits).toEqual([100, 200, 400, 800, 1000, 1000]);
  });

  test("resets the reconnect delay when the link comes up", () => {
    const harness = new Harness();
    harness.environment.replId = ID;
    harness.replicate();
    harness.closed();
    harness.tickAfter(100);
    harness.connected();
    harness.receive("+PONG\r\n+OK\r\n+OK slotmesh-level:2\r\n+OK\r\n+CONTINUE\r\n");
    expect(harness.machine.state).toBe("connected");
    harness.closed();
    expect(harness.tickAfter(100)).toEqual(["connect 10.0.0.1:7000"]);
  });

  test("records when the link went down, and drops the buffered stream if loading fails", () => {
    const harness = new Harness();
    harness.online();
    expect(harness.machine.wentDownAtMs).toBe(0);
    harness.nowMs = 5000;
    expect(harness.closed()).toEqual(["disconnect"]);
    expect(harness.machine.wentDownAtMs).toBe(5000);
    harness.tickAfter(100);
    harness.connected();
    harness.receive("+PONG\r\n");
    harness.receive("+OK\r\n+OK slotmesh-level:2\r\n+OK\r\n");
    harness.receive(`+FULLRESYNC ${ID} 0\r\n$1\r\nxstream`);
    expect(
      words(harness.machine.step({ type: "loadFailed", reason: "wrong checksum" }, harness.nowMs)),
    ).toEqual(["disconnect"]);
    expect(harness.loaded()).toEqual([]);
  });

  test("switches to another master or stops at once", () => {
    const harness = new Harness();
    harness.online();
    expect(words(harness.machine.step({ type: "replicate", host: "b", port: 2 }, harness.nowMs))).toEqual([
      "disconnect",
      "connect b:2",
    ]);
    expect(words(harness.machine.step({ type: "stop" }, harness.nowMs))).toEqual(["disconnect"]);
    expect(harness.machine.state).toBe("none");
    expect(harness.tickAfter(10_000)).toEqual([]);
    expect(harness.closed()).toEqual([]);
  });
});

describe("if the master dies while the replica loads the RDB", () => {
  test("the replica keeps the RDB and applies the buffered stream", () => {
    const harness = new Harness();
    harness.handshake();
    harness.receive(`+FULLRESYNC ${ID} 10\r\n$4\r\nRDB!SET`);
    expect(harness.closed()).toEqual([]);
    expect(harness.machine.state).toBe("sync");
    harness.nowMs += 5000;
    expect(harness.loaded()).toEqual(["send REPLCONF ACK 0", "stream SET", "disconnect"]);
    expect(harness.machine.state).toBe("connect");
    expect(harness.machine.wentDownAtMs).toBe(harness.nowMs);
    expect(harness.tickAfter(1000)).toEqual(["connect 10.0.0.1:7000"]);
  });

  test("a new REPLICAOF takes effect without waiting for the load", () => {
    const harness = new Harness();
    harness.handshake();
    harness.receive(`+FULLRESYNC ${ID} 10\r\n$4\r\nRDB!`);
    harness.closed();
    expect(harness.replicate()).toEqual(["disconnect", "connect 10.0.0.1:7000"]);
    expect(harness.loaded()).toEqual([]);
  });
});

test("a complete RDB is loaded, without an ACK, before the replica switches to the promoted master", () => {
  const harness = new Harness();
  harness.handshake();
  harness.receive(`+FULLRESYNC ${ID} 10\r\n$4\r\nRDB!first`);
  const replicate = { type: "replicate", host: "b", port: 2, sharesHistory: true } as const;
  expect(harness.machine.step(replicate, harness.nowMs)).toEqual([]);
  expect(harness.loaded()).toEqual(["disconnect", "connect b:2"]);
});

test("if the stream buffer overflows during loading, the replica applies the buffered part and reconnects for the rest", () => {
  const harness = new Harness();
  harness.handshake();
  const piece = "x".repeat(BUFFER_LIMIT / 8);
  harness.receive(`+FULLRESYNC ${ID} 10\r\n$4\r\nRDB!first`);
  for (let i = 0; i < 9; i++) expect(harness.receive(piece)).toEqual([]);
  expect(harness.receive("last")).toEqual([]);
  const effects = harness.machine.step({ type: "loaded" }, harness.nowMs);
  const streamed = effects.filter((effect) => effect.type === "stream").map(({ bytes: sent }) => sent.length);
  expect(streamed).toEqual([5, ...Array.from({ length: 7 }, () => BUFFER_LIMIT / 8)]);
  expect(effects.at(-1)?.type).toBe("disconnect");
  expect(harness.machine.state).toBe("connect");
});

test("unsupported data delays each further sync longer, until a link has lasted for a minute", () => {
  const harness = new Harness();
  harness.environment.timeoutMs = Infinity;
  harness.online();
  const expectDelay = (delayMs: number): void => {
    harness.machine.step({ type: "unsupported", reason: "an array" }, harness.nowMs);
    expect(harness.machine.backoff).toEqual({ reason: "an array", retryAtMs: harness.nowMs + delayMs });
    expect(harness.tickAfter(delayMs - 1)).toEqual([]);
    expect(harness.tickAfter(1)).toEqual(["connect 10.0.0.1:7000"]);
    harness.connected();
    harness.receive(`+PONG\r\n+OK\r\n+OK slotmesh-level:2\r\n+OK\r\n+FULLRESYNC ${ID} 10\r\n$4\r\nRDB!`);
    harness.loaded();
    expect(harness.machine.backoff).toBeUndefined();
  };
  for (const delayMs of [100, 400, 1600, 6400, 25_600, 60_000, 60_000]) expectDelay(delayMs);
  harness.tickAfter(60_000);
  expectDelay(100);
});
