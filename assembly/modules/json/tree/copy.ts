// Copies values between documents. Compaction is such a copy: the garbage stays behind.
import { STATE_WRITE_KIND, WRITE_NONE } from "../../../abi";
import { Bytes } from "../../../base/bytes";
import { CELL_BYTES, Cell, Cells } from "./cell";
import { Document } from "./document";
import { Measure, scalarNodeBytes } from "./measure";
import { Index } from "./members";
import { Container } from "./nodes";

/** A document with less garbage than this is not worth compacting. */
const MIN_GARBAGE_BYTES: u32 = 64;
const COMPACTED = changetype<Document>(memory.data(offsetof<Document>(), 4));

/** Appends a copy of a value to another document, which has reserved `Measure.nodeBytes`. Returns its cell. */
export function copyValue(to: Document, from: Document, cell: Cell): Cell {
  if (!Cells.hasNode(cell)) return cell;
  if (Cells.isContainer(cell)) return copyContainer(to, from, cell);
  const bytes = scalarNodeBytes(from, cell);
  const copy = to.append(Cells.tag(cell), bytes);
  Bytes.copy(to.node(copy), from.node(cell), bytes);
  return copy;
}

function copyContainer(to: Document, from: Document, cell: Cell): Cell {
  const tag = Cells.tag(cell);
  const source = from.node(cell);
  const count = Container.count(source);
  const capacity = Container.keptCapacity(source);
  const copy = to.append(tag, Container.sizeFor(tag, capacity));
  const node = to.node(copy);
  const items = Container.init(node, count, capacity);
  const sourceItems = Container.items(source);
  for (let at: u32 = 0, end = count * Container.itemBytes(tag); at < end; at += CELL_BYTES)
    store<Cell>(items + at, copyValue(to, from, load<Cell>(sourceItems + at)));
  if (!Cells.isObject(cell) || !Index.exists(node)) return copy;
  if (capacity != Container.capacity(source)) Index.build(to, node);
  else memory.copy(Index.start(node), Index.start(source), Index.bytes(node));
  return copy;
}

/**
 * Makes the zeroed record `to` a copy of a document, without garbage. Returns false if out of memory; the caller
 * then closes `to`.
 */
export function copyDocument(to: Document, from: Document): bool {
  if (!to.open(Measure.of(from, from.root()).nodeBytes)) return false;
  store<Cell>(to.block, copyValue(to, from, from.root()));
  to.textBytes = from.textBytes;
  return to.claimReserve();
}

/** Compacts a document if an eighth of it is garbage. The cost is proportional to the writes that left it. */
export function compactIfNeeded(document: Document): void {
  document.updateReserve();
  if (document.garbageBytes < max(MIN_GARBAGE_BYTES, document.usedBytes >> 3)) return;
  // The copy may use the reserve, because the original is freed. Otherwise a full node would never compact.
  const writeKind = load<u32>(STATE_WRITE_KIND);
  store<u32>(STATE_WRITE_KIND, WRITE_NONE);
  if (copyDocument(COMPACTED, document)) document.swap(COMPACTED);
  else document.garbageBytes >>= 1; // without memory, do not measure the document again at every write
  store<u32>(STATE_WRITE_KIND, writeKind);
  COMPACTED.close();
}

/** Prepares a parsed document for the keyspace. It has free space, and duplicate keys have left garbage. */
export function shrinkToFit(parsed: Document): void {
  compactIfNeeded(parsed);
  parsed.trim();
}
