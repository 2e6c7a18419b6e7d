// The arguments and the reply of FT.TAGVALS.
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { IndexDefinition } from "../definition/model.ts";

/** Returns the position of a TAG field in the schema. Throws a ReplyError. */
export function tagFieldOf({ fields }: IndexDefinition, name: string | undefined): number {
  const position = fields.findIndex((field) => field.name === name);
  if (position < 0) throw new ReplyError("No such field");
  if (fields[position]!.type !== "TAG") throw new ReplyError("Not a tag field");
  return position;
}

/** Writes each tag of the shards once, in byte order. */
export function writeTags(reply: Reply, parts: readonly (readonly string[])[]): void {
  const tags = parts
    .flat()
    .toSorted()
    .filter((tag, i, sorted) => tag !== sorted[i - 1]);
  reply.set(tags.length);
  for (const tag of tags) reply.bulkLatin1(tag);
}
