// Reads a live deployment with SCAN, which needs no privileges of a replica.
import { bytesOf } from "../../base/byte-text.ts";
import type { Deployment } from "../deployment.ts";
import type { KeySink, KeySource } from "../model.ts";
import { Selection } from "../selection.ts";
import { KeyReader, type ReaderOptions } from "./key-reader.ts";
import { KeyListing } from "./live/key-listing.ts";
import { librariesDenied, readLibraries } from "./live/libraries.ts";
import { type LiveMasters, withLiveMasters } from "./live/masters.ts";
import type { ValueDecoder } from "./values.ts";

export const DATABASES_DENIED =
  "Databases that the user may not select are left out. They may have keys: allow INFO or SELECT to find out.";

/**
 * Yields every key that exists throughout `read`, and rejects if a slot migration or failover happens meanwhile.
 * The keys are not a snapshot: each has its value and expiry at the moment when it was read.
 *
 * A deployment that receives no writes yields each key and each element once. Otherwise a key can repeat if its
 * database shrinks to a thousandth or less during the scan, and a large value can repeat as `KeyReader.read` states.
 */
export interface ScanSource extends KeySource {
  /** Sentences for the operator about data that the user may not read. Complete after `read`. */
  readonly warnings: ReadonlySet<string>;
  /** True if `read` has left out the function libraries, because the server denies FUNCTION LIST. */
  readonly lacksLibraries: boolean;
  /** See `KeyReader.hasExactExpiries`. Valid after `read`. */
  readonly hasExactExpiries: boolean;
  /** See `KeyReader.supersededValues`. Valid after `read`. */
  readonly supersededValues: number;
}

/** @param selection saves reading the other keys. The sink still receives the source's database numbers. */
export function scanSource(
  deployment: Deployment,
  decoder: ValueDecoder,
  selection = new Selection(),
  options: ReaderOptions = {},
): ScanSource {
  const warnings = new Set<string>();
  let listing: KeyListing | undefined;
  let reader: KeyReader | undefined;

  async function readAll(masters: LiveMasters, keyReader: KeyReader, sink: KeySink): Promise<void> {
    const libraries = selection.includesLibraries
      ? await readLibraries(masters.all)
      : new Map<string, string>();
    if (libraries === undefined) warnings.add(librariesDenied(deployment));
    for (const code of libraries?.keys() ?? []) sink.library(bytesOf(code));
    listing = new KeyListing(masters, selection);
    listing.onHiddenKey = () => sink.skipped?.("hiddenKeys");
    for await (const pages of listing.rounds())
      await Promise.all(pages.map(({ database, keys }) => keyReader.read(database, keys, sink)));
    if (listing.partlyHidden.size > 0) warnings.add(DATABASES_DENIED);
  }

  return {
    warnings,
    get lacksLibraries(): boolean {
      return warnings.has(librariesDenied(deployment));
    },
    get hasExactExpiries(): boolean {
      return reader?.hasExactExpiries ?? true;
    },
    get supersededValues(): number {
      return reader?.supersededValues ?? 0;
    },
    get fraction(): number {
      return listing?.fraction ?? 0;
    },
    async read(sink: KeySink): Promise<void> {
      listing = undefined;
      const keyReader = (reader = new KeyReader(deployment, decoder, options));
      await withLiveMasters(deployment, (masters) => readAll(masters, keyReader, sink)).finally(() =>
        keyReader.close(),
      );
    },
  };
}
