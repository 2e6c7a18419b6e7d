// A client that speaks the proxy's side of the protocol for bound connections, on database 1.
import type { Plain } from "../../../../support/resp.ts";
import { Connection } from "../../connection.ts";
import type { Testbed } from "./testbed.ts";

export const BIND = ["CLIENT", "SETINFO", "SLOTMESH-BIND", "yes"];
export const RESUME = ["CLIENT", "SETINFO", "SLOTMESH-RESUME"];

async function bindConnection(connection: Connection): Promise<Connection> {
  await connection.mustAll([["SELECT", 1], BIND]);
  return connection;
}

export const bind = (bed: Testbed, name: string): Promise<Connection> =>
  bindConnection(bed.server(name).connect());

export const hasMoved = ({ pushes }: Connection): boolean =>
  (pushes.at(-1) as Plain[] | undefined)?.[0] === "slotmesh-moved";

export async function ticketOf(bed: Testbed, connection: Connection): Promise<string> {
  await bed.until(() => hasMoved(connection), 10_000);
  return (connection.pushes.at(-1) as string[])[2]!;
}

/** Waits for the ticket and resumes it. The new connection's `pushes` start with those of the old one. */
export async function follow(bed: Testbed, old: Connection): Promise<Connection> {
  const ticket = await ticketOf(bed, old);
  const host = /(\S+):\d+$/.exec((old.pushes.at(-1) as string[])[1]!)![1]!;
  const next = await bindConnection(new Connection(bed.sim, host));
  next.pushes.push(...old.pushes.slice(0, -1));
  await next.must(...RESUME, ticket);
  return next;
}
