// Four workers share one directory through `openServer`, while they are killed, frozen and reloaded.
import { expect } from "bun:test";
import { copyFileSync, readFileSync } from "node:fs";
import { Scope } from "../../cleanup.ts";
import { eventually } from "../../eventually.ts";
import { succeeds } from "../../install/installs.ts";
import { linkedProject } from "../../install/linked-project.ts";
import { freePort } from "../../ports.ts";
import type { Random } from "../../random.ts";
import { IS_LONG_RUN, repetitions } from "../../repetitions.ts";
import { Application } from "./application.ts";
import { FAULTS } from "./faults.ts";
import { Ledger, WRITES } from "./ledger.ts";
import type { StartSupervisor } from "./supervisors.ts";

/** The load runs for a random time before each fault, so that faults hit every phase of an AOF rewrite. */
const MAX_LOAD_MS = repetitions(200, 5000);

async function createProject(scope: Scope): Promise<string> {
  const project = linkedProject(scope, { ledger: "" });
  copyFileSync(`${import.meta.dir}/primary.mjs`, `${project}/primary.mjs`);
  // Process starts take most of the CPU time, and Node loads bundled libraries twice as fast.
  const options = ["--target=node", "--external=slotmesh", `--outfile=${project}/worker.mjs`];
  await succeeds([process.execPath, "build", ...options, "worker.mjs"], import.meta.dir);
  return project;
}

/** The first base file has the sequence number 1, and each completed rewrite increments it. */
function countRewrites(project: string): number {
  const manifest = readFileSync(`${project}/data/appendonlydir/appendonly.aof.manifest`, "utf8");
  return Number(/seq (\d+) type b/.exec(manifest)?.[1]) - 1;
}

/** Injects a fault and waits for the recovery. Returns true if another worker has taken over. */
async function injectFault(name: string, app: Application, random: Random): Promise<boolean> {
  await Bun.sleep(random.below(MAX_LOAD_MS));
  const serving = await app.servingPid();
  const standby = random.pick([...app.workers].filter((pid) => pid !== serving));
  await FAULTS[name]!({ app, random, serving, standby });
  await app.untilProgress();
  const isTakeover = (await app.servingPid()) !== serving;
  expect(isTakeover, "a takeover happens only if the serving worker exits").toBe(!app.workers.has(serving));
  return isTakeover;
}

/** Injects one fault per round, and cycles through the faults in random orders. A soak prints the counts. */
export async function runWorkers(
  start: StartSupervisor,
  random: Random,
  rounds: Iterable<number>,
  faultNames: readonly string[] = Object.keys(FAULTS),
): Promise<void> {
  const scope = new Scope();
  await using _ = { [Symbol.asyncDispose]: () => scope.close() };
  const project = await createProject(scope);
  const ledger = new Ledger(`${project}/ledger`);
  const supervisor = await start(scope, project, await freePort());
  const app = new Application(supervisor, ledger);
  const startedAtMs = Date.now();
  const faults: string[] = [];
  let takeovers = 0;
  try {
    await app.untilProgress();
    await eventually(() => countRewrites(project) > 0, "an AOF rewrite");
    const pending: string[] = [];
    for (const round of rounds) {
      if (pending.length === 0) pending.push(...random.shuffle([...faultNames]));
      const name = pending.pop()!;
      faults.push(`round ${round}: ${name}`);
      if (await injectFault(name, app, random)) takeovers++;
    }
    await app.withClient((client) => ledger.verify(client));
    expect(ledger.entries("error")).toEqual([]);
    const { url } = await Bun.file(`${project}/data/open-server.json`).json();
    expect(new Set(ledger.entries("opened").map(({ value }) => value))).toEqual(new Set([url]));
  } catch (error) {
    const errors = [...ledger.entries("error").slice(0, 5), ...ledger.entries("uncertain").slice(-5)];
    console.error({ lastFaults: faults.slice(-3), errors }, supervisor.child.output.slice(-5000));
    throw error;
  }
  if (!IS_LONG_RUN) return;
  const seconds = Math.round((Date.now() - startedAtMs) / 1000);
  const counts = [...WRITES, "uncertain" as const].map((kind) => `${kind} ${ledger.entries(kind).length}`);
  console.log(
    `${supervisor.name}, ${seconds} s: ${faults.length} faults, ${takeovers} takeovers, ` +
      `${countRewrites(project)} AOF rewrites; ledger: ${counts.join(", ")}`,
  );
}
