// Fuzzer for AOF loading. Each case corrupts one file of a multi-part AOF: the base, an incremental file or
// the manifest.
//
// The node must either load the AOF and serve requests, or reject it and leave all files unchanged. A
// corrupted base with a checksum must be rejected. A truncated last file must be loaded up to its last
// complete command.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { StartError } from "../../../src/io/serving/start-error.ts";
import type { Node } from "../../../src/server/node.ts";
import { Scope } from "../cleanup.ts";
import { bareNode, Peer } from "../node.ts";
import { Random } from "../random.ts";
import { type Argument, encodeRequest } from "../resp.ts";
import { type Fuzzer, usedWhenEmpty } from "./fuzzer.ts";
import { mutated } from "./mutations.ts";

/** The one-line error for an AOF that cannot be loaded. */
const LOAD_ERROR =
  /^(?:Bad file format reading|Unexpected end of file reading|Unrecoverable error reading|FATAL AOF MANIFEST FILE ERROR in|Can't open the append-only file|Fatal error loading the DB from) \P{Cc}*\. The file was not modified$/u;

const STRIDE = 6007;
const CHECKSUM = 8;
const MANIFEST = "appendonly.aof.manifest";
const LAST = "appendonly.aof.2.incr.aof";
/**
 * Number of commands in the last incremental file. Each command adds one key, so the keys show how many
 * commands were replayed.
 */
const COUNTED = 8;

const counted = (i: number): readonly Argument[] => ["SET", `counted:${i}`, "value"];

const REQUESTS: readonly (readonly Argument[])[] = [
  ["SELECT", 0],
  ["RPUSH", "list", ..."abcdef"],
  ["LPOP", "list"],
  ["SADD", "numbers", 1, 2, 70_000],
  ["SADD", "set", "a", "b", "x".repeat(100)],
  ["MULTI"],
  ["HSET", "hash", "f", "v", "g", 1.5],
  ["ZADD", "zset", 1, "a", "inf", "b"],
  ["EXEC"],
  ["HSETEX", "fields", "PXAT", 4_000_000_000_000, "FIELDS", 2, "f", "v", "g", 1],
  ["SET", "expires", "\r\n*1\r\n\0\xff", "PXAT", 4_000_000_000_000],
  ["JSON.SET", "json", "$", '{"a":[1,2.5,"x\\n"],"b":{"c":null}}'],
  ["JSON.ARRAPPEND", "json", "$..a", "{}", "1e300"],
  ["JSON.DEL", "json", "$.a[?(@ == 1)]"],
  ["BF.MADD", "filter", "a", "b"],
  ["SELECT", 3],
  ["APPEND", "text", "x".repeat(300)],
  ["DEL", "text"],
  ["SELECT", 0],
];

const encoded = (requests: readonly (readonly Argument[])[]): Buffer =>
  Buffer.concat(requests.map((args) => encodeRequest(args)));

type Files = ReadonlyMap<string, Uint8Array>;

export class AofFuzzer implements Fuzzer {
  readonly #scope = new Scope();
  readonly #node: Node;
  readonly #directory: string;
  /** Intact sets of AOF files, whose base is an RDB of either dialect, or plain commands. */
  readonly #intactSets: readonly Files[];

  constructor(readonly seed: number) {
    this.#intactSets = [
      this.#write("yes", "redis"),
      this.#write("yes", "valkey"),
      this.#write("no", "redis"),
    ];
    this.#node = bareNode(this.#scope, { save: "" });
    this.#directory = join(this.#node.directory, "appendonlydir");
    mkdirSync(this.#directory);
  }

  #write(preamble: string, dialect: string): Files {
    const node = bareNode(this.#scope, {
      save: "",
      "aof-use-rdb-preamble": preamble,
      "rdb-dialect": dialect,
    });
    const peer = new Peer(node);
    for (const request of REQUESTS) peer.submit(...request);
    node.aof.begin();
    node.aof.finish();
    const [base] = readFileSync(join(node.directory, "appendonlydir", MANIFEST), "latin1").split("\n");
    const name = base!.split(" ")[1]!;
    const files = new Map<string, Uint8Array>([
      [name, readFileSync(join(node.directory, "appendonlydir", name))],
      ["appendonly.aof.1.incr.aof", Buffer.concat([Buffer.from("#TS:1797841369\r\n"), encoded(REQUESTS)])],
      [LAST, encoded(Array.from({ length: COUNTED }, (_, i) => counted(i)))],
    ]);
    const increments = [1, 2].map((seq) => `file appendonly.aof.${seq}.incr.aof seq ${seq} type i\n`);
    files.set(MANIFEST, Buffer.from([`${base!}\n`, ...increments].join("")));
    node.stop();
    return files;
  }

  run(index: number): boolean {
    const random = new Random(this.seed + index * STRIDE);
    const whole = random.pick(this.#intactSets);
    const name = random.pick([...whole.keys()]);
    const bytes = whole.get(name)!;
    const isCut = random.chance(0.1);
    const damaged = isCut
      ? bytes.subarray(0, random.below(bytes.length))
      : mutated(random, bytes, whole.get(random.pick([...whole.keys()]))!);
    const files = new Map(whole).set(name, damaged);
    for (const [each, content] of files) writeFileSync(join(this.#directory, each), content);

    const isLoaded = this.#load(files);
    if (isLoaded && name.endsWith(".rdb") && isDetectable(bytes, damaged))
      throw new Error("a base file with a wrong checksum was loaded");
    if (isCut && name === LAST) this.#checkCut(isLoaded, damaged.length);
    return isLoaded;
  }

  /**
   * Loads the AOF. Returns true if it loads, and false if it is rejected with a one-line error and all files
   * are unchanged. Throws in any other case.
   */
  #load(files: Files): boolean {
    const { databases } = this.#node.layers.persistence;
    try {
      databases.reloadAof();
    } catch (error) {
      if (!(error instanceof StartError) || !LOAD_ERROR.test(error.message)) throw error;
      for (const [name, content] of files)
        if (!readFileSync(join(this.#directory, name)).equals(content))
          throw new Error(`${name} was modified although the AOF was rejected`, { cause: error });
      return false;
    }
    const digest = new Peer(this.#node).ask("DBSIZE");
    if (!/^:\d+\r\n$/.test(digest)) throw new Error(`DBSIZE: ${digest}`);
    return true;
  }

  #checkCut(isLoaded: boolean, length: number): void {
    const completeCount = Array.from({ length: COUNTED }, (_, i) => encoded([counted(i)]).length).reduce(
      ({ count, end }, size) =>
        end + size <= length ? { count: count + 1, end: end + size } : { count, end: Infinity },
      { count: 0, end: 0 },
    ).count;
    const names = Array.from({ length: COUNTED }, (_, i) => `counted:${i}`);
    const found = new Peer(this.#node).ask("EXISTS", ...names);
    if (!isLoaded || found !== `:${completeCount}\r\n`)
      throw new Error(
        `last file truncated to ${length} bytes: EXISTS replied ${found}, expected ${completeCount}`,
      );
  }

  end(): number {
    return usedWhenEmpty(this.#node);
  }
}

/**
 * Returns true if the checksum can detect the mutation. It cannot if the mutation changed nothing, or set the
 * checksum to zero, which disables verification.
 */
function isDetectable(whole: Uint8Array, damaged: Uint8Array): boolean {
  const isSame = Buffer.from(damaged).equals(whole);
  return !isSame && damaged.subarray(-CHECKSUM).some((byte) => byte !== 0);
}
