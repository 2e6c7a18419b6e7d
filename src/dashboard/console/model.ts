// The requests and results of the dashboard's console. These types are plain JSON, and this file has no imports,
// because the dashboard page uses them too.

export interface ConsoleRequest {
  /** One command, quoted as for redis-cli. */
  readonly line: string;
  /** Default: the node or nodes that the command's keys and routing tips select. */
  readonly nodeId?: string | undefined;
  /** Default: 0. */
  readonly database?: number | undefined;
  /** The `nodeIds` of a `Confirmation`. A destructive command reaches another node only if its keys have moved there. */
  readonly confirmedIds?: readonly string[] | undefined;
}

/** The command has not run. To run it, repeat the request with `nodeIds` as `confirmedIds`. */
export interface Confirmation {
  readonly kind: "confirmation";
  /** What the command does, and the nodes that it will reach. */
  readonly question: string;
  readonly nodeIds: readonly string[];
}

export interface NodeReply {
  /** The name of the node that answered or failed to answer, or the names of the nodes whose replies were merged. */
  readonly node: string;
  /** The name of the first node, if that node redirected the request. */
  readonly redirectedFrom?: string | undefined;
  readonly text: string;
  /** True for an error reply, and if there was no reply. */
  readonly isError: boolean;
  /** What `text` omits, if anything. */
  readonly notice?: string | undefined;
}

export type ConsoleResult =
  Confirmation | { readonly kind: "replies"; readonly replies: readonly NodeReply[] };

export interface CommandHelp {
  /** In upper case, such as `GET` or `CONFIG SET`. */
  readonly name: string;
  readonly syntax: string;
  readonly summary: string;
}
