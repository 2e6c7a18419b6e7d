// The commands and categories of Redis 6.2 to 8.8 and Valkey 9.1 that slotmesh lacks. A rule that names one has no
// effect here. It is accepted and kept, so that the ACL files of those servers load, and still load there with the
// same meaning after slotmesh has saved them. Any other unknown name is probably a typo, and is rejected.
import { lowerAscii } from "../resp/ascii.ts";

const NAMES: ReadonlySet<string> = new Set(
  `@array arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext
  arop arring arscan arseek arset
  vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
  @json @search @bloom @cuckoo @cms @topk @tdigest @timeseries
  client|import-source
  sentinel|get-primary-addr-by-name sentinel|is-primary-down-by-addr sentinel|primaries sentinel|primary
  host: post stralgo`.split(/\s+/),
);

/** The commands of the modules that are distributed with Redis 8 and Valkey, such as `json.get`. */
const MODULE_COMMAND = /^(json|_?ft|search|bf|cf|cms|topk|tdigest|ts|timeseries)\.\w+(\|\w+)?$/;

export function isPeerOnlyRule(rule: string): boolean {
  const name = lowerAscii(rule.slice(1));
  return /^[+-]/.test(rule) && (NAMES.has(name) || MODULE_COMMAND.test(name));
}
