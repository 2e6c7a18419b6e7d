// Generates hash tags and asks a server for their slots, so that each test case can use its own slot.
import type { Client } from "../client.ts";

export interface Tag {
  readonly tag: string;
  readonly slot: number;
}

export async function slotsOfTags(client: Client, count: number): Promise<Tag[]> {
  const tags = Array.from({ length: count }, (_, i) => `t${i}`);
  const replies = await client.pipeline(tags.map((tag) => ["CLUSTER", "KEYSLOT", tag]));
  return replies.map(({ value }, i) => {
    if (value.kind !== "integer")
      throw new Error(`CLUSTER KEYSLOT returned ${value.kind}, expected an integer`);
    return { tag: tags[i]!, slot: Number(value.text) };
  });
}
