// The INFO field from which tools learn the user that a node's certificate selects on other nodes.
import { fromUnicode } from "../../base/byte-text.ts";
import { printableLine } from "../../base/printable.ts";
import type { Field } from "../../resp/info-fields.ts";
import type { TlsContext } from "./context.ts";

export const COMMON_NAME_FIELD = "tls_client_cert_common_name";

export const commonNameFields = (context: TlsContext | undefined): Field[] =>
  context === undefined ? [] : [[COMMON_NAME_FIELD, fromUnicode(printableLine(context.commonName ?? ""))]];
