// Runs every command of the example session in README.md and of docs/operators/tutorial.md. Each command must
// print the output that the page shows.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { fileScope, Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { nodesOf, untilAgreed, untilOk } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { untilFree } from "../../support/ports.ts";
import { IS_LONG_RUN } from "../../support/repetitions.ts";
import {
  LONG_DOWN_AFTER_MS,
  SHORT_DOWN_AFTER_MS,
  shortenTilt,
  MASTER,
  masterPort,
  SENTINEL_TIMEOUT_MS,
} from "../../support/replication/sentinels.ts";
import { ROOT } from "../../support/servers.ts";
import { type Mode, parseSteps, type Step, Terminal } from "../../support/install/transcript.ts";

const scope = fileScope();
const TUTORIAL_MS = 600_000;

const stepsOf = (page: string): Step[] => parseSteps(readFileSync(`${ROOT}${page}`, "utf8"));

function modeOf(command: string): Mode {
  if (/^bun run cluster |&$/.test(command)) return "background";
  return /^masters$|^slotmesh (doctor|status)$|^redis-cli (-p \d+ (get|sentinel get-\S+)|--cluster check) /.test(
    command,
  )
    ? "poll"
    : "once";
}

/** The warm-up of each server takes seconds of CPU time, so only a soak keeps it. */
function withoutWarmUp(step: Step): Step {
  const command = step.command
    .replace(/--daemonize yes|--memory 1gb/, "$& --warm-up no")
    .replace("daemonize yes\\n", "$&warm-up no\\n");
  return { ...step, command };
}

/** Waits until all cluster nodes agree on the result of the command and serve clients. */
async function settleCluster(terminal: Terminal, command: string): Promise<void> {
  const added = /add-node (?:127\.0\.0\.1:)?(\d+)/.exec(command)?.[1] ?? "8001";
  const members = await eventually(async () => {
    const ports = (await nodesOf(terminal.port(8001))).map(({ port }) => port);
    return ports.includes(terminal.port(Number(added))) && new Set(ports).size === ports.length && ports;
  });
  await untilAgreed(members);
  await untilOk(members);
}

/**
 * Sets `down-after-milliseconds` and waits until the Sentinels agree on the address of the first master. A
 * short value would fail over healthy masters on a busy machine, so the short value is used only for a master
 * that the tutorial has just stopped.
 */
async function settleSentinels(terminal: Terminal, isMasterStopped: boolean): Promise<void> {
  const ports = [26379, 26380, 26381].map((port) => terminal.port(port));
  const sentinels = await Promise.all(ports.map((port) => Client.open(port)));
  try {
    await shortenTilt(ports.map((port) => ({ port })));
    for (const sentinel of sentinels) {
      for (const name of [MASTER, `${MASTER}2`, `${MASTER}3`]) {
        const ms = isMasterStopped && name === MASTER ? SHORT_DOWN_AFTER_MS : LONG_DOWN_AFTER_MS;
        await sentinel.ok("SENTINEL", "SET", name, "down-after-milliseconds", ms);
      }
    }
    await eventually(
      async () => new Set(await Promise.all(sentinels.map(masterPort))).size === 1,
      SENTINEL_TIMEOUT_MS,
    );
  } finally {
    for (const sentinel of sentinels) sentinel.close();
  }
}

test("the README's session runs as shown", async () => {
  const steps = stepsOf("README.md");
  expect(steps.length).toBeGreaterThanOrEqual(2);
  const session = new Scope();
  try {
    const terminal = await Terminal.open(session, [[8001, 6]]);
    for (const step of steps) await terminal.run(step, modeOf(step.command));
  } finally {
    await session.close();
  }
});

test(
  "the tutorial runs as shown",
  async () => {
    const steps = stepsOf("docs/operators/tutorial.md");
    expect(steps.length).toBeGreaterThan(40);
    const terminal = await Terminal.open(scope, [
      [6379, 6],
      [26379, 3],
      [22121, 1],
      [22222, 1],
      [8001, 9],
    ]);
    let hasSentinels = false;
    for (const step of steps) {
      const { command } = step;
      await terminal.run(IS_LONG_RUN ? step : withoutWarmUp(step), modeOf(command));

      // Wait for effects that would be complete by the time a person has typed the next command.
      const stopped = /^redis-cli -p (\d+) shutdown/.exec(command)?.[1];
      if (stopped !== undefined) await untilFree(terminal.port(Number(stopped)));
      hasSentinels ||= command.includes("--sentinels");
      if (hasSentinels && (stopped !== undefined || command.includes("sentinel")))
        await settleSentinels(terminal, stopped !== undefined);
      if (/^(redis-cli --cluster|slotmesh (add-node|drain)) /.test(command))
        await settleCluster(terminal, command);
    }
  },
  TUTORIAL_MS,
);
