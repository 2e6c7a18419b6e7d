// Checks the upward links of a node. An upward link is a field that refers to a module which is constructed
// later, usually in a higher layer. The field's type says what the lower module needs. A link is a plain field,
// so using it costs nothing extra on the hot path.

export class UpwardLinks {
  /** The fields that are declared and not connected yet, by the module that has them. */
  readonly #open = new Map<object, Set<string>>();

  /** Called by the layer that constructs `owner`. */
  declare<Owner extends object>(owner: Owner, ...fields: readonly (keyof Owner & string)[]): void {
    this.#open.set(owner, new Set([...(this.#open.get(owner) ?? []), ...fields]));
  }

  /**
   * Called by the layer that constructs `target`. A link to a module that this node does not have, such as the
   * cluster, is connected to undefined. Throws an Error if the link is undeclared or already connected.
   */
  connect<Owner extends object, Field extends keyof Owner & string>(
    owner: Owner,
    field: Field,
    target: Owner[Field],
  ): void {
    if (this.#open.get(owner)?.delete(field) !== true)
      throw new Error(`the upward link ${nameOf(owner, field)} is undeclared or already connected`);
    owner[field] = target;
  }

  /** Throws an Error that names the declared links that are not connected. */
  verify(): void {
    const names = [...this.#open].flatMap(([owner, fields]) =>
      [...fields].map((field) => nameOf(owner, field)),
    );
    if (names.length > 0) throw new Error(`upward links are not connected: ${names.join(", ")}`);
  }
}

const nameOf = (owner: object, field: string): string => `${owner.constructor.name}.${field}`;
