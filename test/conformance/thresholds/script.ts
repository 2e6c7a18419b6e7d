// Builds the random scripts of the threshold tests. A threshold is a size at which a value changes its
// encoding or layout. A script is a list of requests: it builds a value at a threshold, runs commands that
// may cross the threshold, and reads the value after each command. Each data type provides a
// `ScriptGenerator`, from which `generateScript` builds one script.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import type { Compare, Request } from "../harness/step.ts";
import { keyName, lengthOf, textOf } from "../harness/sizes.ts";

export type Args = readonly Argument[];

/** Configuration values by directive name. */
export type Settings = Readonly<Record<string, string>>;

export interface Fixture {
  readonly key: string;
  /** A second key, which has the same type or does not exist. */
  readonly other: string;
  /** Size of the value at `key`, taken from the generator's `sizes` or `rareSizes`. */
  readonly size: number;
  readonly build: readonly Args[];
  /**
   * Elements, fields or members that generated commands can refer to. Most or all are in the value at `key`.
   */
  readonly parts: readonly string[];
}

/**
 * A command with a random result, such as SPOP. `compare` compares its replies, and `reads` are requests
 * whose replies are still deterministic afterwards.
 */
export interface NondeterministicCommand {
  readonly args: Args;
  readonly compare: Compare;
  readonly reads: readonly Args[];
}

export type CommandGenerator = (random: Random, fixture: Fixture) => Args | NondeterministicCommand;

export interface ScriptGenerator {
  readonly name: string;
  /** Sizes of the initial value, in the type's own unit (bytes or elements). */
  readonly sizes: readonly number[];
  /** Sizes that are slow to build and are therefore used only occasionally. */
  readonly rareSizes: readonly number[];
  readonly settings: (random: Random) => Settings;
  readonly fixture: (random: Random, size: number, key: string, other: string) => Fixture;
  /** Request generators by lower-case command name. */
  readonly commands: Readonly<Record<string, CommandGenerator>>;
  /** Returns requests that read the value. Their replies must have a defined order. */
  readonly reads: (random: Random, fixture: Fixture) => readonly Args[];
}

export interface Script {
  readonly name: string;
  readonly settings: Settings;
  readonly requests: readonly Request[];
  /** The key to DUMP at the end of the script. */
  readonly dumped: string | undefined;
}

/** The settings that apply unless a generator overrides them. */
export const DEFAULTS: Settings = {
  "list-max-listpack-size": "-2",
  "list-compress-depth": "0",
  "hash-max-listpack-entries": "128",
  "hash-max-listpack-value": "64",
  "set-max-intset-entries": "512",
  "set-max-listpack-entries": "128",
  "zset-max-listpack-entries": "128",
  "zset-max-listpack-value": "64",
  "hll-sparse-max-bytes": "3000",
  "stream-node-max-entries": "100",
  "stream-node-max-bytes": "4096",
};

/**
 * Returns true for commands that may block on an empty key. The test is approximate: it also matches BITOP
 * and BITFIELD.
 */
const isBlocking = (name: string): boolean => name.startsWith("b");

/**
 * Probability that a script changes the settings before a command, and probability that a script ends with
 * DUMP.
 */
const CONFIG_CHANGE_PROBABILITY = 0.15;
const DUMP_PROBABILITY = 0.25;

export function generateScript(
  random: Random,
  generator: ScriptGenerator,
  command: string,
  size: number,
): Script {
  const settings = { ...DEFAULTS, ...generator.settings(random) };
  const fixture = generator.fixture(random, size, keyName(random, "k"), keyName(random, "o"));
  const requests: Request[] = [];
  const push = (...args: readonly Args[]): void => void requests.push(...args.map((one) => ({ args: one })));
  /**
   * Appends a command and the requests that read the value back. Returns false if the command's result is
   * random, because the servers' values may then differ.
   */
  const run = (name: string): boolean => {
    const generated = generator.commands[name]!(random, fixture);
    if ("args" in generated) {
      requests.push(generated);
      push(...generated.reads);
      return false;
    }
    push(generated, ...readsOf(random, generator, fixture));
    return true;
  };
  push(...neighbours(random, fixture), ...fixture.build);
  if (random.chance(0.2)) push(["PEXPIRE", fixture.key, 100_000_000]);
  const change = (): void => {
    // Do not change stream-node-max-bytes while a stream exists, because lowering it can crash redis-server.
    // See `resizeNodes` in ../streams.stream.ts.
    const { "stream-node-max-bytes": _, ...changed } = generator.settings(random);
    if (Object.keys(changed).length > 0 && random.chance(CONFIG_CHANGE_PROBABILITY)) push(configSet(changed));
  };
  change();
  push(...readsOf(random, generator, fixture));
  let isDeterministic = run(command);
  const others = Object.keys(generator.commands).filter((name) => !isBlocking(name));
  for (let more = random.pick([0, 0, 1, 2, 3]); more > 0; more--) {
    if (!isDeterministic) break;
    change();
    isDeterministic = run(random.pick(others));
  }
  if (isDeterministic && random.chance(0.2))
    push(["COPY", fixture.key, "copy"], ["DEBUG", "DIGEST-VALUE", "copy"]);
  const dumped = isDeterministic && random.chance(DUMP_PROBABILITY) ? fixture.key : undefined;
  if (!isDeterministic) push(["DEL", fixture.key, fixture.other, "copy"]);
  push(["DEBUG", "DIGEST"]);
  return { name: `${generator.name} of ${size}: ${command}`, settings, requests, dumped };
}

function readsOf(random: Random, generator: ScriptGenerator, fixture: Fixture): readonly Args[] {
  return [
    ["OBJECT", "ENCODING", fixture.key],
    ["DEBUG", "DIGEST-VALUE", fixture.key],
    ...generator.reads(random, fixture),
  ];
}

/**
 * Returns requests that delete the previous script's keys and write a few other keys, so that the tested
 * value has neighbours in memory. Two of these keys are strings of about the same size as the tested value.
 */
function neighbours(random: Random, { key, other, size }: Fixture): readonly Args[] {
  const near = (): string => textOf(random, Math.max(1, Math.min(size, 2000) + random.between(-16, 16)));
  return [
    ["DEL", key, other, "copy", "r"],
    ["SET", `n${random.below(8)}`, near()],
    ["SET", `n${random.below(8)}`, near()],
    ["RPUSH", `l${random.below(4)}`, textOf(random, lengthOf(random, 300))],
    ["LTRIM", `l${random.below(4)}`, -5, -1],
  ];
}

export function configSet(settings: Settings): Args {
  return ["CONFIG", "SET", ...Object.entries(settings).flat()];
}
