// The modules of the layers below execution. Each class names the ones that it receives.
import type { BaseLayer } from "../base/layer.ts";
import type { ConnectionsLayer } from "../connections/layer.ts";
import type { AccessLayer } from "../access/layer.ts";
import type { WritesLayer } from "../writes/layer.ts";
import type { PubSubLayer } from "../pubsub/layer.ts";

export type LowerModules = BaseLayer & ConnectionsLayer & AccessLayer & WritesLayer & PubSubLayer;

export type Parts<Name extends keyof LowerModules> = Pick<LowerModules, Name>;
