// The commands and categories of Redis 6.2 to 8.8 and Valkey 9.1 that slotmesh lacks. A rule that names one has no
// effect here. It is accepted and kept, so that the ACL files of those servers load, and still load there with the
// same meaning after slotmesh has saved them. Any other unknown name is probably a typo, and is rejected.
import { lowerAscii } from "../resp/ascii.ts";

const NAMES: ReadonlySet<string> = new Set(
  `@array arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext
  arop arring arscan arseek arset
  vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
  client|import-source
  sentinel|get-primary-addr-by-name sentinel|is-primary-down-by-addr sentinel|primaries sentinel|primary
  host: post stralgo`.split(/\s+/),
);

export const isPeerOnlyRule = (rule: string): boolean =>
  /^[+-]/.test(rule) && NAMES.has(lowerAscii(rule.slice(1)));
