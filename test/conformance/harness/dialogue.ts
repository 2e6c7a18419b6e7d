// Runs a scenario with several connections against redis-server and against slotmesh, and checks that each
// connection receives the same bytes from both.
import { expect } from "bun:test";
import type { Judged } from "./conformance.ts";
import { Party } from "./party.ts";

/** @param protocols the RESP version of each connection, by connection name */
export async function sameDialogue(
  { theirs, ours }: Judged,
  protocols: Readonly<Record<string, 2 | 3>>,
  dialogue: (party: Party) => Promise<void>,
): Promise<void> {
  const transcripts: unknown[] = [];
  for (const server of [theirs, ours]) {
    const party = await Party.of(server, protocols);
    try {
      await dialogue(party);
      transcripts.push(await party.transcript());
    } finally {
      party.close();
    }
  }
  expect(transcripts[1]).toEqual(transcripts[0]);
}

/**
 * Runs `expectSameDialogue` twice, for RESP2 and for RESP3.
 * @param protocols returns the RESP version of each connection, given the version under test
 */
export async function sameInBoth(
  judged: Judged,
  protocols: (protocol: 2 | 3) => Readonly<Record<string, 2 | 3>>,
  dialogue: (party: Party) => Promise<void>,
): Promise<void> {
  for (const protocol of [2, 3] as const) await sameDialogue(judged, protocols(protocol), dialogue);
}
