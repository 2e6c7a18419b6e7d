// Limits the inbound cluster bus connections of unknown peers. A connection is untrusted until a known node
// sends a packet on it, so both the number of such connections and their buffer sizes are capped. When there
// are too many connections, the oldest connection is evicted, so that a new node can always send its MEET.

/**
 * Limit in bytes for each of an unknown peer's two buffers: the incomplete incoming message, and the replies
 * that the peer has not read yet.
 */
const MAX_BUFFERED_BYTES = 131_072;

/** The buffer sizes of a cluster bus connection. */
export interface UnknownPeerLink {
  readonly frames: { readonly pendingBytes: number };
  readonly connection: { readonly queuedBytes: number };
}

export class UnknownPeers<L extends UnknownPeerLink> {
  readonly #links = new Set<L>();

  get count(): number {
    return this.#links.size;
  }

  /**
   * Adds a link.
   * @param limit maximum number of links
   * @returns the links that the caller must close to get back within the limit, oldest first
   */
  add(link: L, limit: number): readonly L[] {
    this.#links.add(link);
    return [...this.#links].slice(0, Math.max(0, this.#links.size - limit));
  }

  has(link: L): boolean {
    return this.#links.has(link);
  }

  /** Removes a link that has closed or whose peer is now known. */
  delete(link: L): void {
    this.#links.delete(link);
  }

  /** Returns true if the link belongs to an unknown peer and exceeds the buffer limit. */
  isOverLimit(link: L): boolean {
    const { frames, connection } = link;
    return (
      this.#links.has(link) && Math.max(frames.pendingBytes, connection.queuedBytes) > MAX_BUFFERED_BYTES
    );
  }
}
