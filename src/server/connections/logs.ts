/** The end offsets of the replication backlog and of the AOF. A client records them after its writes. */
export class Logs {
  /** Upward link. */
  aof!: { readonly loggedTo: number };

  constructor(readonly backlog: { readonly end: number }) {}
}
