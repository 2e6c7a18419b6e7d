// The Search section of INFO. Where RediSearch has the same figure, the field has its name.
import { type Field, humanBytes } from "../../../resp/info-fields.ts";
import type { IndexMaintenance } from "../../search/maintenance.ts";

export function searchFields(maintenance: IndexMaintenance): readonly Field[] {
  const indexes = [...maintenance.all()].filter(({ isStaged }) => !isStaged);
  const databases = [...new Set(indexes.map(({ database }) => database))].toSorted((a, b) => a - b);
  const outside = indexes.filter(({ database }) => database !== 0).length;
  const otherFields: Field[] = [
    ["search_number_of_indexes_outside_db0", outside],
    ["search_index_databases", databases.join(",")],
  ];
  const { usedBytes } = maintenance;
  return [
    ["search_number_of_indexes", indexes.length],
    ["search_number_of_active_indexes_indexing", indexes.filter(({ unready }) => !unready.isEmpty).length],
    ["search_number_of_indexes_out_of_memory", indexes.filter(({ isOutOfMemory }) => isOutOfMemory).length],
    ["search_used_memory_indexes", usedBytes],
    ["search_used_memory_indexes_human", humanBytes(usedBytes)],
    ...(outside > 0 ? otherFields : []),
  ];
}
