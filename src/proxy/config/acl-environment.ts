// The names that the ACL rules of a pool can use. The HTTP API needs them too, but not the YAML parser.
import { commandTable } from "../../commands/families.ts";
import { aclEnvironment } from "../../config/users.ts";

/** Rules can name only the built-in commands, so their meaning does not depend on the shards. */
export const ACL_ENVIRONMENT = aclEnvironment(commandTable);
