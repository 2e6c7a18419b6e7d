// Command table entries for the search commands. Their flags, arities and categories are those of RediSearch, so
// each handler checks the number of its arguments.
import { family } from "../family.ts";
import { aggregate, alter, create, cursor, dropIndex, hybrid, info, list, search } from "./handlers.ts";

const READS = ["hgetall", "json.get"];
const QUERIES = [...READS, "ft.search"];

export const searchFamily = family("search", [
  {
    name: "ft._list",
    arity: -1,
    flags: ["readonly", "module"],
    categories: ["-read", "admin", "slow"],
    since: "1.0.0",
    complexity: "O(N) for N indexes.",
    summary: "Returns the names of a database's search indexes.",
    coversCluster: true,
    usesDatabase: true,
    run: list,
  },
  {
    name: "ft.aggregate",
    arity: -1,
    flags: ["readonly", "module"],
    since: "1.1.0",
    complexity: "O(N) for N matching documents, times the size of the clauses.",
    summary: "Groups, transforms, filters and sorts the documents that match a query.",
    syntax:
      "index query [VERBATIM] [ADDSCORES] [clause...] [cursor(WITHCURSOR [COUNT count:integer] [MAXIDLE idle:integer])] " +
      "[params(PARAMS nargs:integer parameter...)] [TIMEOUT timeout:integer] [DIALECT dialect:integer]",
    equivalents: QUERIES,
    coversCluster: true,
    usesDatabase: true,
    run: aggregate,
  },
  {
    name: "ft.alter",
    arity: -1,
    flags: ["write", "denyoom", "module"],
    categories: ["-write"],
    since: "1.0.0",
    complexity: "O(F) for F fields. The index is built again in the background.",
    summary: "Adds fields to a search index.",
    syntax: "index SCHEMA ADD field...",
    equivalents: ["ft.create", "hset", "del"],
    coversCluster: true,
    usesDatabase: true,
    run: alter,
  },
  {
    name: "ft.create",
    arity: -1,
    flags: ["write", "denyoom", "module"],
    categories: ["-write"],
    since: "1.0.0",
    complexity: "O(F) for F fields. Existing keys are indexed in the background.",
    summary: "Creates a search index on hashes or JSON documents.",
    syntax:
      "index [ON type(HASH | JSON)] [prefixes(PREFIX count:integer prefix...)] [SCORE score:double] " +
      "[stopwords(STOPWORDS count:integer word...)] [TEMPORARY seconds:integer] SCHEMA field...",
    equivalents: ["hset", "del"],
    coversCluster: true,
    usesDatabase: true,
    run: create,
  },
  {
    name: "ft.cursor",
    arity: -1,
    flags: ["readonly", "module"],
    since: "1.1.0",
    complexity: "O(N) for N returned rows.",
    summary: "Reads the next rows of an aggregation, or closes its cursor.",
    syntax: "action(READ | DEL) index id:integer [COUNT count:integer]",
    equivalents: QUERIES,
    coversCluster: true,
    usesDatabase: true,
    run: cursor,
  },
  {
    name: "ft.dropindex",
    arity: -1,
    flags: ["write", "module"],
    categories: ["slow", "dangerous"],
    since: "2.0.0",
    complexity: "O(1), or O(N) with DD, for N keys in the database.",
    summary: "Drops a search index, and with DD also deletes its documents.",
    syntax: "index [DD]",
    equivalents: ["del"],
    coversCluster: true,
    usesDatabase: true,
    run: dropIndex,
  },
  {
    name: "ft.hybrid",
    arity: -1,
    flags: ["readonly", "module"],
    since: "8.4.0",
    complexity: "O(N) for N documents that match the text, plus the vector search.",
    summary: "Finds documents by a combination of their text score and their vector similarity.",
    syntax:
      "index SEARCH query VSIM field vector [option...] params(PARAMS nargs:integer parameter...) " +
      "[TIMEOUT timeout:integer]",
    equivalents: QUERIES,
    coversCluster: true,
    usesDatabase: true,
    run: hybrid,
  },
  {
    name: "ft.info",
    arity: -1,
    flags: ["readonly", "module"],
    categories: ["-read"],
    since: "1.0.0",
    complexity: "O(F) for F fields; O(N) for N documents if the user may read only some keys.",
    summary: "Returns the definition and the statistics of a search index.",
    syntax: "index",
    equivalents: READS,
    coversCluster: true,
    usesDatabase: true,
    run: info,
  },
  {
    name: "ft.search",
    arity: -1,
    flags: ["readonly", "module"],
    since: "1.0.0",
    complexity: "O(N) for N documents that match the most selective part of the query.",
    summary: "Finds documents by text, tags, numbers, location or vector similarity.",
    syntax:
      "index query [NOCONTENT] [VERBATIM] [WITHSCORES] [return(RETURN count:integer field...)] " +
      "[sort(SORTBY sortby [order(ASC | DESC)])] [page(LIMIT offset:integer num:integer)] " +
      "[params(PARAMS nargs:integer parameter...)] [TIMEOUT timeout:integer] [DIALECT dialect:integer]",
    equivalents: READS,
    coversCluster: true,
    usesDatabase: true,
    run: search,
  },
]);
