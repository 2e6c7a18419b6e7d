// Checks whether every node has the search indexes, and memory for them.
import { numberIn } from "../../../resp/info-fields.ts";
import { isWorking, type NodeFacts, type DoctorSurvey } from "../facts.ts";
import { type Draft, subject } from "./draft.ts";

const indexCountOf = (node: NodeFacts | undefined): number =>
  numberIn(node?.info, "search_number_of_indexes");

/** Only the indexes of database 0 are on all masters. */
const sharedCountOf = (node: NodeFacts): number =>
  indexCountOf(node) - numberIn(node.info, "search_number_of_indexes_outside_db0");

export function* checkSearch({ nodes }: DoctorSurvey): Iterable<Draft> {
  const readable = nodes.filter((node) => isWorking(node) && node.info !== undefined);
  const most = Math.max(0, ...readable.filter(({ masterId }) => masterId === undefined).map(sharedCountOf));
  const lacking = readable.filter((node) =>
    node.masterId === undefined
      ? sharedCountOf(node) < most
      : indexCountOf(node) < indexCountOf(readable.find(({ id }) => id === node.masterId)),
  );
  yield {
    id: "indexes-missing",
    severity: "warning",
    message: `${subject(lacking, "node", "lacks", "lack")} search indexes that a master has. Searches fail while such a node serves slots.`,
    remedy:
      "Compare FT._LIST on the nodes. Replace the nodes that run Redis or Valkey: slotmesh add-node, then slotmesh drain.",
    nodes: lacking,
  };
  const full = readable.filter(({ info }) => numberIn(info, "search_number_of_indexes_out_of_memory") > 0);
  yield {
    id: "indexes-out-of-memory",
    severity: "warning",
    message: `${subject(full, "node", "has", "have")} too little memory for a search index. Searches in that index fail.`,
    remedy:
      "Free memory, add a shard, or drop an index without its documents: FT.DROPINDEX NAME _FORCEKEEPDOCS",
    nodes: full,
  };
}
