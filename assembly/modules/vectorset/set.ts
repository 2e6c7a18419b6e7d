// A vector set: named elements, each with a vector and optional attributes. The vectors are in a `VectorIndex` like
// that of a search index, in which an element is a document with one vector. An element's id is the number of
// both its document and its node. The ids have no gaps, so a removal frees all memory of the element.
//
//   names: by element id, an `Element`
import { VECTOR_HNSW } from "../../abi";
import { Names } from "../../columns/names";
import { NO_ID } from "../../columns/rows";
import { createItem } from "../../table/item";
import { Graph } from "../../vector/graph";
import { VectorIndex } from "../../vector/index";
import { Scale } from "../../vector/quantized";
import { matrixBytesOf } from "./projection";
import { Quantization, metricOf, rawBytesOf } from "./quantization";

/** The limits and the default of Redis. The graph uses at most MAX_M (vector/links.ts). */
export const MAX_DIMENSIONS: u32 = 65536;
export const MAX_ASKED_M: u32 = 4096;
export const DEFAULT_M: u32 = 16;

@unmanaged
export class Element {
  /** An item (table/item.ts) whose key is the name. */
  name: usize;
  /** An item whose key is the text of the attributes, or 0. */
  attributes: usize;
  /** The length of the vector before its normalization. */
  norm: f32;
}

/** The number of sets created so far. */
let setCount: u32 = 0;

@unmanaged
export class VectorSet extends Names {
  /** 0 until `create`. */
  indexBlock: usize;
  /** The matrix of REDUCE (projection.ts), or 0. */
  matrix: usize;
  /** While the set is being loaded, the `Loader`. */
  loader: usize;
  dimensions: u32;
  /** The dimensions of a vector before REDUCE, or 0. */
  inputDimensions: u32;
  quantization: Quantization;
  /** The M that the client asked for. */
  m: u32;
  attributeCount: u32;
  /** The `vset-uid` and `hnsw-max-node-uid` of VINFO. */
  serial: u32;
  insertions: u32;

  /** Prepares a zeroed set. Returns false if out of memory. */
  create(dimensions: u32, quantization: Quantization, m: u32): bool {
    this.init(offsetof<Element>());
    this.dimensions = dimensions;
    this.quantization = quantization;
    this.m = m;
    this.serial = setCount++;
    this.indexBlock = VectorIndex.create(VECTOR_HNSW, metricOf(quantization), dimensions, m, m);
    return this.indexBlock != 0;
  }

  /** Allocates a matrix that is within the limit. The caller fills it. Returns false if out of memory. */
  addMatrix(inputDimensions: u32): bool {
    this.inputDimensions = inputDimensions;
    this.matrix = this.meter().alloc(this.matrixBytes());
    return this.matrix != 0;
  }

  matrixBytes(): u32 {
    return matrixBytesOf(this.inputDimensions, this.dimensions);
  }

  @inline index(): VectorIndex {
    return changetype<VectorIndex>(this.indexBlock);
  }

  @inline graph(): Graph {
    return this.index().graph();
  }

  @inline element(id: u32): Element {
    return changetype<Element>(this.at(id));
  }

  @inline vectorAt(node: u32): usize {
    return this.index().store.vector(node);
  }

  @inline vectorBytes(): u32 {
    return this.index().store.vectorBytes;
  }

  rawBytes(): u32 {
    return rawBytesOf(this.quantization, this.dimensions);
  }

  /** Returns the range of an 8-bit vector, or 0 for another vector. */
  rangeAt(node: u32): f32 {
    return this.quantization == Quantization.Int8
      ? Scale.of(this.vectorAt(node), this.vectorBytes()).range
      : 0;
  }

  /** Converts a distance of the index to the range from 0 (the same direction) to 1 (the opposite direction). */
  dissimilarity(distance: f32): f32 {
    return this.quantization == Quantization.Binary ? distance / <f32>this.dimensions : distance / 2;
  }

  /**
   * Adds an element, or replaces its vector. Returns the element's id, or NO_ID if out of memory. Nothing has changed then.
   * @param stored the stored form of the vector (quantization.ts)
   */
  put(name: usize, length: u32, stored: usize, norm: f32): u32 {
    const id = this.intern(name, length);
    if (id == NO_ID) return NO_ID;
    // Only a new element needs memory.
    if (!this.index().set(id, stored, 1)) {
      this.removeWithoutGap(id);
      return NO_ID;
    }
    this.element(id).norm = norm;
    this.insertions++;
    return id;
  }

  /** The last element takes the id. */
  removeElement(id: u32): void {
    this.replaceAttributes(id, 0);
    this.index().remove(id);
    this.index().store.renumberDocument(id);
    this.removeWithoutGap(id);
  }

  /** Takes over an item with attributes. With 0, the element has none. */
  replaceAttributes(id: u32, item: usize): void {
    const element = this.element(id);
    if (element.attributes != 0) this.meter().free(element.attributes);
    this.attributeCount += u32(item != 0) - u32(element.attributes != 0);
    element.attributes = this.meter().adopt(item);
  }

  /** An empty text removes the attributes. Returns false if out of memory. */
  setAttributes(id: u32, text: usize, length: u32): bool {
    const item: usize = length == 0 ? 0 : createItem(text, length, 0);
    if (item == 0 && length != 0) return false;
    this.replaceAttributes(id, item);
    return true;
  }
}
