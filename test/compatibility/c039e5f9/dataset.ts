// The data that c039e5f9 was the first release to store. Do not change it: the stored files would no longer match.
import { type Command, YEAR_2100_MS } from "../dataset.ts";

const words = (line: string): Command => line.split(" ") as unknown as Command;

/** A node's configuration file as the operator wrote it, before `config set` and `acl apply`. */
export const ORIGINAL_CONFIG = ['save ""', "hz 15", "maxmemory-samples 7"];
export const ORIGINAL_USERS = ["user app on >original ~* +@all", "user revoked on >original ~* +@all"];

/** The file of `acl apply`. */
export const APPLIED_USERS = ["user app on >applied ~* +@all", "user added on >applied ~* +@read"];
export const PASSWORD = "cluster-secret";

/** Where a node has its users. */
export const USER_FILES = ["server.conf", "users.acl"] as const;
export type UserFile = (typeof USER_FILES)[number];

/** Commands that ran through the proxy before the AOF rewrite, so their results are in RDB form. */
export const BASE_COMMANDS: readonly Command[] = [
  words("FT.CREATE homes PREFIX 1 home: LANGUAGE german SCHEMA title TEXT city TAG INDEXEMPTY INDEXMISSING"),
  words("HSET home:1 title Wohnungen city bonn rooms 3"),
  ["HSET", "home:2", "title", "Garten", "city", "", "rooms", 5],
  words("SELECT 1"),
  words("RPUSH jobs a b"),
  ["SET", "name", "one", "PXAT", YEAR_2100_MS],
  words("SELECT 2"),
  words("SET name two"),
  words("SELECT 15"),
  words("SET name fifteen"),
  words("SELECT 0"),
];

/** Commands that ran after the rewrite. Database 1 then moved to the second node. */
export const INCREMENT_COMMANDS: readonly Command[] = [
  words("FT.ALTER homes SCHEMA ADD rooms NUMERIC INDEXMISSING"),
  words("HSET home:3 title Keller"),
  words("SELECT 1"),
  words("RPUSH jobs c"),
  words("SELECT 2"),
  words("MULTI"),
  words("INCR a"),
  words("INCR b"),
  words("EXEC"),
];
