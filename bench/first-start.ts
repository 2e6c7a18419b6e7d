// Benchmark: what every test file pays under Node for loading the library and starting its first server,
// compared with ioredis-mock.
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { ROOT } from "../test/support/servers.ts";
import { median, type Options, pairedRatio, type Table, times } from "./report.ts";

/** One start is short and noisy, so a round has several. */
const STARTS_PER_ROUND = 3;

/** Milliseconds since just before the library was loaded. */
interface Sample {
  readonly loadedMs: number;
  readonly readyMs: number;
  /** CPU time of all threads until ready. */
  readonly cpuMs: number;
}

const FORMATS = [
  { name: "ES module", type: "module", load: "await import" },
  { name: "CommonJS", type: "commonjs", load: "require" },
] as const;
type Format = (typeof FORMATS)[number];

interface Subject {
  readonly name: string;
  readonly variant?: string;
  /** JavaScript that uses `library` and sets `stop`. */
  readonly start: string;
  /** The state of slotmesh's compile cache. Default: as the previous start left it. */
  readonly cache?: "empty" | "disabled";
}

const slotmesh = (options = ""): Subject => ({
  name: "slotmesh",
  start: `const server = await library.startServer(${options}); stop = () => server.stop();`,
});

const SUBJECTS: readonly Subject[] = [
  {
    name: "ioredis-mock",
    start:
      "const redis = new (library.default ?? library)(); await redis.ping(); stop = () => redis.disconnect();",
  },
  { ...slotmesh(), variant: "no cache", cache: "disabled" },
  { ...slotmesh(), variant: "cold cache", cache: "empty" },
  { ...slotmesh(), variant: "warm cache" },
  { ...slotmesh('{ intercept: "redis://127.0.0.1:23079" }'), variant: "warm cache, intercept" },
];

/** Measures one start in a new process. In the checkout, Node resolves `slotmesh` to dist/. */
function measure({ type, load }: Format, { name, start, cache }: Subject): Sample {
  if (cache === "empty") rmSync(`${ROOT}node_modules/.cache/slotmesh`, { recursive: true, force: true });
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: cache === "disabled" ? "1" : undefined };
  const program = `(async () => {
    const [cpuAtStart, startedAtMs] = [process.cpuUsage(), performance.now()];
    const library = ${load}("${name}");
    const loadedMs = performance.now() - startedAtMs;
    let stop;
    ${start}
    const readyMs = performance.now() - startedAtMs;
    const { user, system } = process.cpuUsage(cpuAtStart);
    await stop();
    console.log(JSON.stringify({ loadedMs, readyMs, cpuMs: (user + system) / 1000 }));
  })();`;
  const args = [`--input-type=${type}`, "--eval", program];
  return JSON.parse(execFileSync("node", args, { cwd: ROOT, env, encoding: "utf8" })) as Sample;
}

export function compareFirstStarts({ isQuick, rounds }: Options, figures: Record<string, number>): Table {
  execFileSync(process.execPath, ["run", "build"], { cwd: ROOT, stdio: ["ignore", "ignore", "inherit"] });
  const starts = isQuick ? 1 : rounds * STARTS_PER_ROUND;
  const rows = FORMATS.flatMap((format) => {
    const pairs = Array.from({ length: starts }, () => SUBJECTS.map((subject) => measure(format, subject)));
    const valuesOf = (subject: number, field: keyof Sample): number[] =>
      pairs.map((pair) => pair[subject]![field]);
    return SUBJECTS.map(({ name, variant }, i) => {
      const title = [name, format.name, variant].filter(Boolean).join(", ");
      const shareOfMock = (field: keyof Sample): number =>
        pairedRatio(valuesOf(i, field), valuesOf(0, field));
      const medianMs = (field: keyof Sample): number => Math.round(median(valuesOf(i, field)));
      figures[`${title}: load and first start under Node, ms`] = medianMs("readyMs");
      return [
        title,
        medianMs("loadedMs"),
        medianMs("readyMs"),
        times(shareOfMock("readyMs")),
        medianMs("cpuMs"),
        times(shareOfMock("cpuMs")),
      ];
    });
  });
  return {
    title: "loading the library and starting the first server under Node, ms",
    note: `medians of ${starts} alternating starts, each in a new process; a start with a cold cache also writes the compile cache; the ratios are multiples of ioredis-mock's time, so lower is better`,
    columns: ["", "loaded", "ready", "ratio", "CPU time", "ratio"],
    rows,
  };
}
