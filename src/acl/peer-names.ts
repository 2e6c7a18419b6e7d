// The commands and categories of Redis 6.2 to 8.8 and Valkey 9.1 that slotmesh lacks. A rule that names one has no
// effect here. It is accepted and kept, so that the ACL files of those servers load, and still load there with the
// same meaning after slotmesh has saved them. Any other unknown name is probably a typo, and is rejected.
import { lowerAscii } from "../base/ascii.ts";

const NAMES: ReadonlySet<string> = new Set(
  `@array arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext
  arop arring arscan arseek arset
  client|import-source
  sentinel|get-primary-addr-by-name sentinel|is-primary-down-by-addr sentinel|primaries sentinel|primary
  host: post stralgo`.split(/\s+/),
);

/** The categories and commands of the modules that are distributed with Redis 8 and Valkey. */
const MODULE_CATEGORY = /^[+-]@(json|search|bloom|cuckoo|cms|topk|tdigest|timeseries)$/i;
const MODULE_COMMAND = /^[+-](json|_?ft|search|bf|cf|cms|topk|tdigest|ts|timeseries)\.\w+(\|\w+)?$/i;
const VECTOR_SET_COMMAND =
  /^[+-]v(add|card|dim|emb|getattr|info|ismember|links|randmember|range|rem|setattr|sim)$/i;

/** True for a rule such as `+@json` or `-cf.add`, whether or not slotmesh has that module's commands. */
export const isModuleRule = (rule: string): boolean =>
  MODULE_CATEGORY.test(rule) || MODULE_COMMAND.test(rule) || VECTOR_SET_COMMAND.test(rule);

export const isPeerOnlyRule = (rule: string): boolean =>
  /^[+-]/.test(rule) && NAMES.has(lowerAscii(rule.slice(1)));
