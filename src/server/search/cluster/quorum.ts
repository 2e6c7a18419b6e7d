// Reads or writes one definition on all reachable masters. At least half of the masters with slots must take part,
// so that a node in a minority can neither miss a change nor make one that is lost with it.
import { supersedes } from "../../../catalog/catalog.ts";
import type { ClusterNode } from "../../../cluster/node.ts";
import { activeMasters, countShardsWithSlots } from "../../../cluster/shard-queries/shard-slots.ts";
import type { ClusterState } from "../../../cluster/state.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { Catalog, type CatalogEntry } from "../../../search/catalog.ts";
import { entriesOf, type Lookup, type Request, type Response } from "../../../search/cluster/messages.ts";
import { labelOf } from "../../peers/peers.ts";
import type { Operation } from "./operation.ts";
import { type SearchPeers, throwIfFinal } from "./peers.ts";

/** A master that takes longer counts as unreachable, and receives the change later. */
const TIMEOUT_MS = 3000;

export interface QuorumParts {
  readonly peers: SearchPeers;
  readonly state: Readonly<ClusterState>;
}

/** Receives the newest entries in the responses, the masters that have responded, and whether each of them has these entries. */
export type OnQuorum = (newest: Catalog, responders: readonly ClusterNode[], isUnanimous: boolean) => void;

export function askQuorum(parts: QuorumParts, operation: Operation, request: Request, done: OnQuorum): void {
  const masters = activeMasters(parts.state);
  const onResponses = (responses: readonly Response[]): void => {
    for (const [i, response] of responses.entries()) throwIfFinal(masters[i]!, response);
    const responders = masters.filter((_, i) => responses[i]!.type === "entries");
    // The shards are counted now, because a master that was asked may have been replaced since.
    if (
      responders.length > 0 &&
      2 * responders.filter(hasSlots).length >= countShardsWithSlots(parts.state)
    ) {
      const newest = catalogOf(responses);
      return done(
        newest,
        responders,
        responses.every((response) => response.type !== "entries" || hasAll(response, newest)),
      );
    }
    if (operation.retries.schedule(() => askQuorum(parts, operation, request, done))) return;
    const unresponsive = masters.filter((master) => !responders.includes(master));
    const failedMaster = unresponsive.find(hasSlots) ?? unresponsive[0];
    const response = failedMaster && responses[masters.indexOf(failedMaster)]!;
    const cause = response && "text" in response ? `: ${labelOf(failedMaster)} ${response.text}` : "";
    const writeWarning = request.type === "write" ? ", and the change may still take effect" : "";
    throw new ReplyError(`TRYAGAIN fewer than half of the masters have responded${writeWarning}${cause}`);
  };
  parts.peers.askAll(
    masters,
    () => request,
    TIMEOUT_MS,
    (responses) => operation.continue(() => onResponses(responses)),
  );
}

function catalogOf(responses: readonly Response[]): Catalog {
  const catalog = new Catalog();
  for (const entry of responses.flatMap(entriesOf))
    if (supersedes(entry, catalog.get(entry.name))) catalog.put(entry, "replayed");
  return catalog;
}

function hasAll(response: Response, newest: Catalog): boolean {
  const own = catalogOf([response]);
  return !newest.entries().some((entry) => supersedes(entry, own.get(entry.name)));
}

/**
 * Reads the entries that have one of the names, or have it as an alias. An index that is found by its alias is then
 * read by its name too, because the masters that have a later version without the alias have not returned it.
 */
export function lookUp(
  parts: QuorumParts,
  operation: Operation,
  type: Lookup,
  names: readonly string[],
  done: OnQuorum,
): void {
  askQuorum(parts, operation, { type, name: names[0]!, others: names.slice(1) }, (newest, ...rest) => {
    const found = newest.entries().flatMap(({ name }) => (names.includes(name) ? [] : name));
    if (found.length === 0) done(newest, ...rest);
    else lookUp(parts, operation, type, [...names, ...found], done);
  });
}

/**
 * Lets the master with the lowest ID decide between concurrent changes: it stores the first one only.
 * @param done receives that master's entry, or undefined if it cannot decide
 */
export function askArbiter(
  { peers }: QuorumParts,
  operation: Operation,
  masters: readonly ClusterNode[],
  request: Request,
  done: (stored: CatalogEntry | undefined) => void,
): void {
  const arbiter = masters.reduce((lowest, each) => (each.id < lowest.id ? each : lowest));
  peers.ask(arbiter, request, TIMEOUT_MS, (response) =>
    operation.continue(() => done(entriesOf(response)[0])),
  );
}

export const hasSlots = ({ slotCount }: ClusterNode): boolean => slotCount > 0;

export const areAllMasters = ({ state }: QuorumParts, responders: readonly ClusterNode[]): boolean =>
  responders.filter(hasSlots).length >= Math.max(1, countShardsWithSlots(state));
