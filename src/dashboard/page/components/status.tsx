import type { VNode } from "preact";
import type { Condition } from "../model/conditions.ts";

/** The style sheet gives each tone a symbol as well as a colour. */
export function Status({ tone, text }: Condition): VNode {
  return <span class={`status ${tone}`}>{text}</span>;
}
