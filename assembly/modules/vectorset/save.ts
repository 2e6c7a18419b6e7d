// Writes the RDB form of a vector set, which is that of Redis. Texts are in quotes, and all other fields are integers.
//
//   dimensions, number of elements, quantization + (M << 8), flags
//   with HAS_MATRIX:   input dimensions, "matrix"
//   per element:       "name", with HAS_ATTRIBUTES "attributes", "vector", number of parameters, parameters
//
//   parameters:        id, top level + (version << 24)
//                      per level: number of links, room for links, the ids; from version 1 on, the worst link
//                      the bits of the norm + (the bits of the range << 32)
//
// slotmesh writes version 0, for which Redis computes the worst links. The id of a node is its number plus 1.
import { Field } from "../../rdb/module/field";
import { Item } from "../../table/item";
import { levelsOf, neighbourAt, neighbourCount } from "./neighbours";
import { VectorSet } from "./set";

export const HAS_MATRIX: u32 = 1;
export const HAS_ATTRIBUTES: u32 = 2;
export const HEADER_FIELDS: u32 = 4;
/** Room for so few links marks a further twin. Redis never writes that, and ignores it. */
export const MAX_TWIN_ROOM: u32 = 2;

/** The fields of an element. The parameters follow. */
export const enum Part {
  Name,
  Attributes,
  Vector,
  ParameterCount,
  FirstParameter,
}

@unmanaged
class Cursor {
  node: u32;
  part: Part;
}

export function saveField(set: VectorSet, state: usize): void {
  const cursor = changetype<Cursor>(state);
  if (Field.index < HEADER_FIELDS + (set.matrix == 0 ? 0 : 2)) return saveHeaderField(set);
  if (cursor.node == set.count) return Field.setEnd();
  if (cursor.part == Part.Attributes && set.attributeCount == 0) cursor.part++;
  const node = cursor.node;
  const part = cursor.part++;
  if (part == Part.Name) saveItem(set.element(node).name);
  else if (part == Part.Attributes) saveItem(set.element(node).attributes);
  else if (part == Part.Vector) Field.setText(set.vectorAt(node), set.rawBytes());
  else if (part == Part.ParameterCount) Field.setInteger(parameterCount(set, node));
  else if (!saveGraphParameter(set, node, part - Part.FirstParameter)) {
    const range = <u64>reinterpret<u32>(set.rangeAt(node));
    Field.setInteger((range << 32) | reinterpret<u32>(set.element(node).norm));
    cursor.node++;
    cursor.part = Part.Name;
  }
}

function saveHeaderField(set: VectorSet): void {
  if (Field.index == 0) Field.setInteger(set.dimensions);
  else if (Field.index == 1) Field.setInteger(set.count);
  else if (Field.index == 2) Field.setInteger((set.m << 8) | set.quantization);
  else if (Field.index == 3)
    Field.setInteger((set.matrix == 0 ? 0 : HAS_MATRIX) | (set.attributeCount == 0 ? 0 : HAS_ATTRIBUTES));
  else if (Field.index == HEADER_FIELDS) Field.setInteger(set.inputDimensions);
  else Field.setText(set.matrix, set.matrixBytes());
}

function saveItem(item: usize): void {
  if (item == 0) Field.setText(0, 0);
  else Field.setText(Item.key(item), Item.keyLength(item));
}

function parameterCount(set: VectorSet, node: u32): u32 {
  let count: u32 = 3;
  for (let level: u32 = 0; level < levelsOf(set.graph(), node); level++)
    count += 2 + neighbourCount(set.graph(), node, level);
  return count;
}

/** Returns false if `index` is that of the last parameter, which is not about the graph. */
function saveGraphParameter(set: VectorSet, node: u32, index: u32): bool {
  const graph = set.graph();
  const levels = levelsOf(graph, node);
  if (index < 2) {
    Field.setInteger(index == 0 ? node + 1 : levels - 1);
    return true;
  }
  let rest = index - 2;
  for (let level: u32 = 0; level < levels; level++) {
    const count = neighbourCount(graph, node, level);
    if (rest >= 2 + count) {
      rest -= 2 + count;
      continue;
    }
    if (rest >= 2) Field.setInteger(neighbourAt(graph, node, level, rest - 2) + 1);
    else if (rest == 0 || graph.vertex(node).levels == 0) Field.setInteger(count);
    else Field.setInteger(max(count, level == 0 ? 2 * set.m : set.m));
    return true;
  }
  return false;
}
