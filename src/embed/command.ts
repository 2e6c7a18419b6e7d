// Implements `handle.command()`.
import type { CommandReply } from "./api.ts";
import type { Deployment } from "./deployment.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

export function runCommand(_deployment: Deployment, _request: readonly unknown[]): Promise<CommandReply> {
  return Promise.reject(new Error("command() is not supported yet"));
}

export function runCommandOn(_node: EmbeddedNode, _request: readonly unknown[]): Promise<CommandReply> {
  return Promise.reject(new Error("command() is not supported yet"));
}
