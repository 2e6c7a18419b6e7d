// The version of slotmesh, from package.json.
import manifest from "../../package.json" with { type: "json" };

export const VERSION: string = manifest.version;
