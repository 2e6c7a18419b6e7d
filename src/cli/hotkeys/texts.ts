// Formats the result of `slotmesh hotkeys`.
import { bytesOf } from "../../base/byte-text.ts";
import { unescapeBytes } from "../../base/key-text.ts";
import { grouped } from "../../base/numbers.ts";
import { columns } from "../../base/table.ts";
import { slotOf } from "../../client/slots.ts";
import type { HotKey, Merged } from "../../dashboard/keys/model.ts";
import type { QueriedNodes } from "./nodes.ts";

const MAX_COLUMN_WIDTH = 60;

type KeyLayout = Pick<QueriedNodes, "isCluster" | "withPinnedKeys">;
export type HotKeysResult = Merged<HotKey> & KeyLayout;

/** HOTKEYS does not report a key's database, and in a pinned database the name does not determine the slot. */
function slotOfHotKey(
  { key, node, isTruncated }: HotKey,
  { isCluster, withPinnedKeys }: KeyLayout,
): number | undefined {
  if (!isCluster || isTruncated === true || withPinnedKeys?.has(node) === true) return undefined;
  const bytes = bytesOf(unescapeBytes(key));
  return slotOf(bytes, 0, bytes.length);
}

export function hotKeysTable({ items, failures, ...layout }: HotKeysResult): string {
  if (items.length === 0) return failures.length === 0 ? "No key accesses were recorded.\n" : "";
  const rows = items.map((item) => [
    item.isTruncated === true ? `${item.key}...` : item.key || '""',
    String(slotOfHotKey(item, layout) ?? "-"),
    item.node,
    ...[item.cpuUs, item.networkBytes].map((value) => (value === undefined ? "-" : grouped(value))),
    ...(item.requests === undefined ? [] : [grouped(item.requests)]),
  ]);
  const header = ["key", "slot", "node", "CPU us", "network bytes"];
  if (items.some(({ requests }) => requests !== undefined)) header.push("requests");
  return `${columns([header, ...rows], 1, MAX_COLUMN_WIDTH).join("\n")}\n`;
}

export function hotKeysJson({ items, failures, ...layout }: HotKeysResult): string {
  const keys = items.map((item) => ({ ...item, slot: slotOfHotKey(item, layout) }));
  return `${JSON.stringify({ keys, failures }, (_, value: unknown) => value ?? null)}\n`;
}
