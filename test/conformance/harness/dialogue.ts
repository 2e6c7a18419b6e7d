// Runs a scenario with several connections against redis-server and against slotmesh, and checks that each
// connection receives the same bytes from both.
import { expect } from "bun:test";
import type { ServerPair } from "./server-pair.ts";
import { ClientGroup } from "./client-group.ts";
import { areServedByProxy, type PinnedSubject } from "./pinned.ts";

export interface DialogueServers extends ServerPair {
  /** Also compared, unless the dialogue administers or inspects a single node. */
  readonly pinned?: PinnedSubject;
}

/** @param protocols the RESP version of each connection, by connection name */
export async function expectSameDialogue(
  { theirs, ours, pinned }: DialogueServers,
  protocols: Readonly<Record<string, 2 | 3>>,
  dialogue: (group: ClientGroup) => Promise<void>,
): Promise<void> {
  const transcripts: unknown[] = [];
  const servers: Pick<PinnedSubject, "connect">[] = [theirs, ours];
  for (const server of servers) {
    const group = await ClientGroup.of(server, protocols);
    try {
      await dialogue(group);
      transcripts.push(await group.transcript());
      if (
        server === theirs &&
        pinned !== undefined &&
        !group.hasStatistics &&
        areServedByProxy(group.requests)
      )
        servers.push(pinned);
    } finally {
      group.close();
    }
  }
  expect(transcripts[1]).toEqual(transcripts[0]);
  if (servers.length > 2) expect(transcripts[2], "through the proxy").toEqual(transcripts[0]);
}

/**
 * Runs `expectSameDialogue` twice, for RESP2 and for RESP3.
 * @param protocols returns the RESP version of each connection, given the version under test
 */
export async function expectSameInBothProtocols(
  servers: DialogueServers,
  protocols: (protocol: 2 | 3) => Readonly<Record<string, 2 | 3>>,
  dialogue: (group: ClientGroup) => Promise<void>,
): Promise<void> {
  for (const protocol of [2, 3] as const) await expectSameDialogue(servers, protocols(protocol), dialogue);
}
