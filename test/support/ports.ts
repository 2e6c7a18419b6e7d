// Allocates free TCP ports for test servers.
//
// A cluster node also uses port + 10000 for its bus, so both ports are checked. Both are below the kernel's
// ephemeral range, so outgoing connections cannot occupy them. Each parallel test process has its own range,
// so that a port is not reused while nodes of another cluster still try to connect to it. Embedded nodes in
// child programs choose from all ports, so a port is also claimed, as they claim theirs.
import { randomInt } from "node:crypto";
import { createServer } from "node:net";
import { BUS_OFFSET } from "../../src/cluster/options.ts";
import { PortClaim } from "../../src/embed/nodes/ports.ts";
import { eventually } from "./eventually.ts";

const LOWEST = 10_240;
/**
 * Number of usable ports. The range is no wider than the bus port offset, so no client port is another node's
 * bus port.
 */
const COUNT = BUS_OFFSET;
/** The most test processes that run.ts runs at once. */
export const MAX_WORKERS = 8;
const RANGE_COUNT = COUNT / MAX_WORKERS;

const [FIRST, LAST] = rangeOf(process.env["SLOTMESH_TEST_WORKER"]);

/** Returns the port range of one of the runner's workers, which are numbered from 0. Without a number, returns all ports. */
export function rangeOf(worker: string | undefined): readonly [first: number, last: number] {
  if (!worker) return [LOWEST, LOWEST + COUNT - 1];
  const first = LOWEST + Number(worker) * RANGE_COUNT;
  return [first, first + RANGE_COUNT - 1];
}

const given = new Set<number>();

/** Returns a free port whose bus port is also free. This process never returns the same port twice. */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < 1000; attempt++) {
    const port = randomInt(FIRST, LAST + 1);
    if (given.has(port)) continue;
    given.add(port);
    if (await claimIfFree(port)) return port;
  }
  throw new Error("no free port found");
}

/** Tests start more embedded nodes than a range has ports, so only this many recent ports stay reserved. */
const MAX_BORROWED = 100;
const borrowed: number[] = [];

/** Returns the next unreserved port of this process's range. The caller checks that the port is free. */
export function borrowPort(): number {
  if (borrowed.length === MAX_BORROWED) given.delete(borrowed.shift()!);
  let port = borrowed.at(-1) ?? randomInt(FIRST, LAST + 1);
  for (let attempt = 0; given.has(port); attempt++) {
    if (attempt > LAST - FIRST) throw new Error("no free port found");
    port = port === LAST ? FIRST : port + 1;
  }
  given.add(port);
  borrowed.push(port);
  return port;
}

/** Waits until the port and its bus port are free. */
export async function untilFree(port: number): Promise<void> {
  await eventually(() => isFreeWithBus(port), `port ${port} is free`);
}

export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) ports.push(await freePort());
  return ports;
}

/** Finds `count` consecutive free ports whose bus ports are also free. Returns the first port. */
export const freePortRun = (count: number): Promise<number> =>
  freePortsAt(Array.from({ length: count }, (_, i) => i));

/** Finds free ports at the ascending `offsets` from a first port, whose bus ports are also free. Returns the first port. */
export async function freePortsAt(offsets: readonly number[]): Promise<number> {
  for (let attempt = 0; attempt < 100_000; attempt++) {
    const first = randomInt(FIRST, LAST - offsets.at(-1)! - 1);
    const run = offsets.map((offset) => first + offset);
    if (run.some((port) => given.has(port))) continue;
    for (const port of run) given.add(port);
    const free = await Promise.all(run.map(claimIfFree));
    if (free.every(Boolean)) return first;
  }
  throw new Error(`could not find free ports at the offsets ${offsets.join()}`);
}

/** What precedes a port: `host:`, `@`, or an argument or field that is an IP address or the word "port". */
const BEFORE_PORT = String.raw`(?<!^|\\n|_[a-z]+):|@|(?:127\.0\.0\.1|port)(?:[ ",:\\]+|\\r\\n(?::|\$\d\\r\\n))`;
/** In CLUSTER SLOTS the endpoint can be any text, so the node ID that follows identifies the port. */
const AFTER_PORT = String.raw`\\r\\n\$40\\r|,"\$`;

/**
 * Replaces a node's port and bus port in `text` with placeholders. A slot or a count can equal a port, so
 * only numbers in an address are replaced.
 */
export function namePorts(text: string, port: number, name = "PORT", busName = "BUS"): string {
  const inAddress = (digits: number): RegExp =>
    new RegExp(String.raw`(?<=${BEFORE_PORT})${digits}\b|\b${digits}(?=${AFTER_PORT})`, "g");
  return text.replaceAll(inAddress(port + BUS_OFFSET), busName).replaceAll(inAddress(port), name);
}

/** Each claim needs a file descriptor, so only this many recent ports stay claimed. */
const MAX_CLAIMS = 100;
const claims: PortClaim[] = [];

async function claimIfFree(port: number): Promise<boolean> {
  const claim = new PortClaim(port);
  const isUsable = (await claim.acquire()) && (await isFreeWithBus(port));
  if (!isUsable) claim.release();
  else if (claims.push(claim) > MAX_CLAIMS) claims.shift()!.release();
  return isUsable;
}

async function isFreeWithBus(port: number): Promise<boolean> {
  return (await isFree(port)) && (await isFree(port + BUS_OFFSET));
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "0.0.0.0", () => server.close(() => resolve(true)));
  });
}
