// Runs `redis-cli --cluster` and answers its interactive prompts. Also normalizes its output, so that runs
// against different clusters can be compared.
import type { Scope } from "../cleanup.ts";
import { DEFAULT_WAIT_MS } from "../eventually.ts";
import { spawn } from "../process.ts";

/** The text of a prompt (or just its end), and the text to type in response. */
export type Answer = readonly [question: string, typed: string];

export interface CliResult {
  readonly code: number;
  readonly output: string;
}

export interface ManageOptions {
  /** Answers in prompt order. Each is typed only after its prompt has appeared. */
  readonly answers?: readonly Answer[];
  readonly env?: Readonly<Record<string, string>>;
}

/**
 * redis-cli is killed after this long without output. A limit on the total time would not work: moving 4000
 * slots takes anywhere from ten seconds to several minutes. However, redis-cli prints a line for every slot.
 */
const SILENCE_MS = 40_000;
/** Number of output characters to include in a failure message. */
const SHOWN_LENGTH = 3000;

// oxlint-disable-next-line no-control-regex -- an escape sequence begins with a control character
const COLOUR = /\u001B\[[0-9;]*m/g;

/**
 * Runs `redis-cli --cluster …` and returns its exit code and output. Does not throw on a nonzero exit code.
 */
export async function manage(
  scope: Scope,
  args: readonly (string | number)[],
  options: ManageOptions = {},
): Promise<CliResult> {
  const { answers = [], ...rest } = options;
  // A caller that needs general redis-cli options passes them first, followed by `--cluster`.
  const whole = args.includes("--cluster") ? args : ["--cluster", ...args];
  const command = ["redis-cli", ...whole.map(String)];
  const child = spawn(scope, command, { ...rest, stdin: "open" });
  let [length, lastOutputAtMs] = [0, performance.now()];
  const watch = setInterval(() => {
    if (child.output.length > length) [length, lastOutputAtMs] = [child.output.length, performance.now()];
    else if (performance.now() - lastOutputAtMs > SILENCE_MS) child.kill("SIGKILL");
  }, 1000);
  try {
    // Length of the output at the previous answer. The search for the next prompt starts there.
    let seen = 0;
    for (const [question, typed] of answers) {
      await child.waitForOutput(question, DEFAULT_WAIT_MS, seen);
      seen = child.output.length;
      child.writeInput(`${typed}\n`);
    }
    return await child.exited;
  } finally {
    clearInterval(watch);
  }
}

/** Like `manage`, but throws on a nonzero exit code and returns only the output. */
export async function managed(
  scope: Scope,
  args: readonly (string | number)[],
  options: ManageOptions = {},
): Promise<string> {
  const { code, output } = await manage(scope, args, options);
  if (code !== 0) {
    const shown = output.replaceAll(/^ *Moving slot .*\n/gm, "").slice(-SHOWN_LENGTH);
    throw new Error(`redis-cli --cluster ${args.join(" ")} exited with ${code}:\n${shown}`);
  }
  return output;
}

/**
 * Matches the lines of a reshard plan. `statements` treats each of these lines as a separate statement,
 * although they are indented.
 */
const PLAN_LINE = /^ +(Moving slot|M:|Source nodes:|Destination node:|Resharding plan:)/;

/** A node's stable name for comparisons, with its port and ID in this run. */
export interface Named {
  readonly name: string;
  readonly port: number;
  /** Absent if the node is not in a cluster. */
  readonly id?: string;
}

/**
 * Normalizes redis-cli output to a list of statements. A statement is a line together with the indented lines
 * below it.
 *
 * Addresses and IDs are replaced with node names. The statements are sorted, because redis-cli visits nodes
 * in arbitrary order. Progress dots and RDB file sizes are removed, because they vary with concurrent writes
 * and replication offsets.
 */
export function statements(output: string, nodes: readonly Named[]): string[] {
  let text = output;
  for (const { name, port, id } of nodes) {
    text = text.replaceAll(new RegExp(`127\\.0\\.0\\.1[: -]${port}\\b`, "g"), name);
    if (id !== undefined) text = text.replaceAll(id, `<${name}>`).replaceAll(id.slice(0, 8), `<${name}>`);
  }
  const found: string[] = [];
  for (const line of text.replaceAll(COLOUR, "").split("\n")) {
    const bare = line
      .replace(/^(Moving slot .*: )\.*/, "$1")
      .replace(/writing \d+ bytes/, "writing bytes")
      .trimEnd();
    // Skip the lines of dots that redis-cli prints while it waits. Also skip the assignment of replicas to
    // masters, because it is random.
    if (/^\.*$/.test(bare) || bare.startsWith("Adding replica ")) continue;
    const isPart = bare.startsWith(" ") && !PLAN_LINE.test(bare);
    if (isPart && found.length > 0) found[found.length - 1] += `\n${bare.trimStart()}`;
    else found.push(bare.trimStart());
  }
  return found.toSorted();
}
