// The limits of an index definition. Every node keeps every definition, and nodes send them to each other.
import { VECTOR_MAX_DIMENSIONS } from "../../../assembly/abi.ts";

export const MAX_FIELDS = 1024;
/** A FieldMask has one bit per TEXT field. */
export const MAX_TEXT_FIELDS = 32;
export const MAX_PREFIXES = 1024;
export const MAX_STOP_WORDS = 1024;
export const MAX_ALIASES = 1024;
/** The words of all synonym groups. A word counts once for each of its groups. */
export const MAX_SYNONYMS = 10_000;
/** The total length of the words in which a definition is stored. */
export const MAX_DEFINITION_BYTES = 256 * 1024;
export const MAX_WEIGHT = 1_000_000;
export const MAX_IDLE_SECONDS = 2 ** 40;

export const MAX_DIMENSIONS: number = VECTOR_MAX_DIMENSIONS;
/** Applies to M, EF_CONSTRUCTION and EF_RUNTIME. The engine limits their effect further. */
export const MAX_GRAPH_PARAMETER = 2 ** 32 - 1;
