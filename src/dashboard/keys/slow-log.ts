// Merges the slow logs of several nodes, without credentials.
import { escapeStart } from "../../base/key-text.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import { arrayOf, stringsOf } from "./key-requests.ts";
import type { Merged, SlowCommand } from "./model.ts";
import { type NamedNode, queryNodes } from "./node-queries.ts";
import { redact } from "./redaction.ts";

const MAX_ENTRIES = 128;
const MAX_COMMAND_BYTES = 1024;
const MAX_CLIENT_BYTES = 128;

/** Returns the newest entries, newest first. Times have a resolution of one second. */
export async function readSlowLog(nodes: readonly NamedNode[]): Promise<Merged<SlowCommand>> {
  const { items, failures } = await queryNodes(nodes, async (link, { name }) =>
    arrayOf(await link.askBytes("SLOWLOG", "GET", MAX_ENTRIES)).map((entry) => parseEntry(entry, name)),
  );
  return { items: items.toSorted((a, b) => b.atMs - a.atMs).slice(0, MAX_ENTRIES), failures };
}

function parseEntry(entry: ReplyValue, node: string): SlowCommand {
  const [, atSeconds, durationUs, args, address = "", name = ""] = arrayOf(entry);
  // The extra byte makes `escapeStart` add its ellipsis.
  const command = stringsOf(args)
    .map((arg) => arg || '""')
    .join(" ")
    .slice(0, MAX_COMMAND_BYTES + 1);
  return {
    node,
    atMs: Number(atSeconds) * 1000,
    durationUs: Number(durationUs),
    command: escapeStart(redact(command), MAX_COMMAND_BYTES),
    clientAddress: escapeStart(String(address), MAX_CLIENT_BYTES),
    clientName: escapeStart(String(name), MAX_CLIENT_BYTES),
  };
}
