// The open cursors of FT.AGGREGATE. A cursor has the finished result, so later writes, failovers of other nodes and
// slot migrations cannot make it miss or repeat a row.
import type { User } from "../../acl/users.ts";
import { monotonicMs } from "../../io/clock.ts";
import { randomFraction } from "../../io/random.ts";
import { ReplyError } from "../../resp/errors.ts";
import { type CursorRequest, noSuchCursor } from "../../search/aggregate/plan/cursor.ts";
import type { CursorOptions } from "../../search/aggregate/model.ts";
import type { Chunk } from "../../search/aggregate/reply.ts";
import type { Table } from "../../search/aggregate/run/execution.ts";
import { type Row, sizeOf } from "../../search/aggregate/values.ts";
import type { Catalogs } from "../../search/catalog.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import type { SearchAccess } from "./access.ts";

const MAX_CURSORS_PER_USER = 1024;
/** For the unread rows of all cursors of a node. */
const MAX_BYTES = 512 * 2 ** 20;
/** A read ends early at this size, so that a message between nodes can carry it. */
const MAX_CHUNK_BYTES = 32 * 2 ** 20;

/** An ID is the start of the node's ID, followed by a random number. It fits in a double, which clients need. */
const NODE_DIGITS = 6;
const IDS_PER_NODE = 2 ** 28;

const TOO_MANY = new ReplyError(
  `ERR this user has ${MAX_CURSORS_PER_USER} open cursors on this node: read them to the end, or use FT.CURSOR DEL`,
);
const TOO_LARGE = new ReplyError(
  `OOM the open cursors of this node would exceed ${MAX_BYTES} bytes: read them to the end, or use FT.CURSOR DEL`,
);

const CLOSED: Chunk = { cursorId: 0, total: 0, rows: [] };

const firstIdOf = (nodeId: string): number =>
  Number.parseInt(nodeId.slice(0, NODE_DIGITS), 16) * IDS_PER_NODE;

export const mayHaveCursor = (nodeId: string, id: number): boolean =>
  id - (id % IDS_PER_NODE) === firstIdOf(nodeId);

interface Owner {
  readonly user: User;
  readonly database: number;
  readonly definition: IndexDefinition;
  readonly keyPatterns: readonly string[] | undefined;
}

interface OpenCursor extends Owner {
  /** The unread rows, the next one last. */
  readonly rows: Row[];
  readonly maxIdleMs: number;
  count: number;
  sizeBytes: number;
  /** On the monotonic clock. */
  usedAtMs: number;
}

interface CursorsParts {
  readonly access: SearchAccess;
  readonly catalogs: Catalogs;
  /** Returns undefined when cluster mode is off. */
  readonly nodeId: () => string | undefined;
}

export class Cursors {
  readonly #open = new Map<number, OpenCursor>();

  constructor(private readonly parts: CursorsParts) {
    // After a pinned database has moved, its new owner reads the cursors from this node.
    parts.catalogs.onChange((database, name, entry, source) => {
      if (entry?.definition !== undefined || source === "moved") return;
      // A client of an alias must not notice that the alias's former index is dropped.
      const hasMovedAlias = ({ aliases }: IndexDefinition): boolean =>
        aliases.some((alias) => parts.catalogs.of(database).resolve(alias) !== undefined);
      this.#closeIf(
        (cursor) =>
          cursor.database === database &&
          cursor.definition.name === name &&
          !hasMovedAlias(cursor.definition),
      );
    });
  }

  has(id: number): boolean {
    return this.#open.has(id);
  }

  /** Throws a ReplyError unless the user may open a cursor of this size. */
  requireRoom(user: User, sizeBytes: number): void {
    const all = [...this.#open.values()];
    if (all.filter((cursor) => cursor.user === user).length >= MAX_CURSORS_PER_USER) throw TOO_MANY;
    if (all.reduce((sum, cursor) => sum + cursor.sizeBytes, sizeBytes) > MAX_BYTES) throw TOO_LARGE;
  }

  /** Returns the first chunk, which has the total of the whole result. Throws a ReplyError. */
  open(owner: Owner, { total, rows }: Table, options: CursorOptions): Chunk {
    const sizeBytes = rows.reduce((sum, row) => sum + sizeOf(row), 0);
    this.requireRoom(owner.user, sizeBytes);
    let id: number;
    do id = firstIdOf(this.parts.nodeId() ?? "0") + Math.floor(randomFraction() * IDS_PER_NODE);
    while (id === 0 || this.#open.has(id));
    const cursor = { ...owner, ...options, rows: rows.toReversed(), sizeBytes, usedAtMs: 0 };
    this.#open.set(id, cursor);
    return { ...this.#read(id, cursor), total };
  }

  /** Throws a ReplyError. A cursor of another user or database is like one that does not exist. */
  run(user: User, database: number, request: CursorRequest): Chunk {
    const { action, name, id, count } = request;
    const cursor = this.#open.get(id);
    if (cursor?.user !== user || cursor.database !== database || !this.#hasName(cursor, name))
      throw noSuchCursor(request);
    if (action === "DEL") {
      this.#open.delete(id);
      return CLOSED;
    }
    const patterns = this.parts.access.patterns(user, "ft.aggregate", cursor.definition, database);
    if (
      patterns !== undefined &&
      cursor.keyPatterns?.every((pattern) => patterns.includes(pattern)) !== true
    ) {
      this.#open.delete(id);
      throw new ReplyError("NOPERM the user has lost access to some keys since the cursor was opened");
    }
    cursor.count = count ?? cursor.count;
    return this.#read(id, cursor);
  }

  /** An alias counts if the index has it now, or had it when the cursor was opened. */
  #hasName({ database, definition }: OpenCursor, name: string): boolean {
    const current = this.parts.catalogs.of(database).resolve(name)?.name;
    return [name, current].includes(definition.name) || definition.aliases.includes(name);
  }

  /** As in RediSearch, a cursor stays open after a full chunk, even if no row remains. */
  #read(id: number, cursor: OpenCursor): Chunk {
    const rows: Row[] = [];
    let bytes = 0;
    while (rows.length < cursor.count && cursor.rows.length > 0) {
      const rowBytes = sizeOf(cursor.rows.at(-1));
      if (rows.length > 0 && bytes + rowBytes > MAX_CHUNK_BYTES) break;
      bytes += rowBytes;
      rows.push(cursor.rows.pop()!);
    }
    cursor.sizeBytes -= bytes;
    cursor.usedAtMs = monotonicMs();
    const isOpen = rows.length === cursor.count || cursor.rows.length > 0;
    if (!isOpen) this.#open.delete(id);
    return { cursorId: isOpen ? id : 0, total: rows.length, rows };
  }

  closeIdle(): void {
    if (this.#open.size === 0) return;
    const atMs = monotonicMs();
    this.#closeIf(({ usedAtMs, maxIdleMs }) => atMs - usedAtMs > maxIdleMs);
  }

  #closeIf(isDue: (cursor: OpenCursor) => boolean): void {
    for (const [id, cursor] of this.#open) if (isDue(cursor)) this.#open.delete(id);
  }
}
