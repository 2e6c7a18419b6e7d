import type { VNode } from "preact";
import type { Condition } from "../model/conditions.ts";

const SYMBOLS: Readonly<Record<Condition["tone"], string>> = {
  good: "●",
  warning: "▲",
  bad: "✕",
  neutral: "○",
};

export function Status({ tone, text }: Condition): VNode {
  return (
    <span class={`status ${tone}`}>
      <span aria-hidden="true">{SYMBOLS[tone]}</span>
      {text}
    </span>
  );
}
