// A fault of one connection: it delivers nothing and does not close, while its nodes still talk on other connections.
import type { Socket } from "../io/network.ts";
import { nameOf, type Simulation } from "../io/simulation.ts";

/** Which segments a silence delays: those that the socket sends, those that it receives, or both. */
export type Direction = "->" | "<-" | "<->";

export const DIRECTIONS: readonly Direction[] = ["<->", "<->", "->", "<-"];

const endOf = ({ process, localPort }: Socket): string => `${nameOf(process.host)}:${localPort}`;

/** Resolves when the silence has ended: after `durationMs`, or earlier if both processes have closed the connection. */
export async function silenceConnection(
  sim: Simulation,
  socket: Socket,
  durationMs: number,
  direction = sim.random.pick(DIRECTIONS),
): Promise<void> {
  const { peer } = socket;
  const senders = { "->": [socket], "<-": [peer], "<->": [socket, peer] }[direction];
  const ends = senders.map((sender) => sender.silence());
  sim.note(`* silence ${endOf(socket)} ${direction} ${endOf(peer)} for ${Math.ceil(durationMs)} ms`);
  await sim.poll(() => socket.isClosed && peer.isClosed, durationMs, 50);
  for (const end of ends) end();
}
