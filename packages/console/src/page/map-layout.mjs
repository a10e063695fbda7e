/** @import { Page, PageUnit } from "../core/page.ts" */

/** @typedef {{ readonly x: number, readonly y: number }} Point */
/**
 * @typedef {object} Layout
 * @property {number} height
 * @property {{ readonly width: number, readonly height: number }} box size of each machine
 * @property {ReadonlyMap<string, Point>} machines top left corners, by name
 * @property {ReadonlyMap<string, Point>} units by key
 * @property {boolean} isRing whether there is room for links between the machines
 * @property {boolean} isWide whether there is room for a note in each box
 * @property {boolean} isNamed whether there is room for the names of units
 */

const RING_BOX_WIDTH = 180;
const ROW_BOX_WIDTH = 112;
/** More machines get narrow boxes. */
const WIDE_BOXES_MAX = 6;
const RING_RADIUS_MAX = 240;
const GAP = 16;
/** Space for the thick border of the leader. */
const EDGE = 3;
/** Least space between the machines of a ring, in which the links can be seen. */
const LINK_LENGTH = 34;
const HEADER_HEIGHT = 34;
const PADDING = 12;
/** Names are drawn if no machine has more units. */
const NAMED_UNITS_MAX = 4;
const NAME_HEIGHT = 20;
const DOT_SIZE = 11;

/**
 * Places the machines as boxes, and each unit in the box of its machine. All sizes are CSS pixels. Machines without links stand in rows, below the others.
 * @param {Page} page
 * @param {number} width
 * @returns {Layout}
 */
export function layOut({ machines, units, links }, width) {
  const linked = machines.filter(
    ({ name }) => machines.length === 1 || links.some(({ from, to }) => name === from || name === to),
  );
  const fitsRing = width >= (linked.length > 3 ? 3 * RING_BOX_WIDTH : 2 * ROW_BOX_WIDTH);
  const isRing = linked.length > 0 && fitsRing;
  const isWide = isRing && machines.length <= WIDE_BOXES_MAX;
  const groups = Map.groupBy(units, ({ machine }) => machine);
  const most = Math.max(0, ...[...groups].map(([machine, { length }]) => (machine === undefined ? 0 : length)));
  const isNamed = isWide && most <= NAMED_UNITS_MAX;
  const boxWidth = isWide ? Math.min(RING_BOX_WIDTH, Math.floor((width - GAP) / 2)) : ROW_BOX_WIDTH;
  const perRow = isNamed ? 1 : Math.floor((boxWidth - 2 * PADDING) / DOT_SIZE);
  // With room for more units, the boxes keep their size while some move.
  const rows = Math.max(isNamed ? 3 : 1, Math.ceil(most / perRow));
  const box = { width: boxWidth, height: HEADER_HEIGHT + rows * (isNamed ? NAME_HEIGHT : DOT_SIZE) + PADDING / 2 };
  const above = isRing ? ring(linked.length, box, width) : [];
  const top = Math.max(0, ...above.map(({ y }) => y + box.height + GAP));
  const below = grid(machines.length - above.length, box, width).map(({ x, y }) => ({ x, y: y + top }));
  const places = [...above, ...below];
  const ordered = isRing ? new Set([...linked, ...machines]) : machines;
  const corners = new Map([...ordered].map(({ name }, i) => [name, places[i] ?? { x: 0, y: 0 }]));
  const bottom = Math.max(0, ...places.map(({ y }) => y + box.height));
  /** @type {(unit: PageUnit, index: number) => Point} */
  const placeOf = ({ machine }, index) => {
    const corner = machine === undefined ? undefined : corners.get(machine);
    // Units without a machine wait in a line below all machines.
    if (corner === undefined)
      return { x: PADDING + index * (isNamed ? RING_BOX_WIDTH : DOT_SIZE), y: bottom + 1.5 * GAP };
    const [column, row] = [index % perRow, Math.floor(index / perRow)];
    const rowHeight = isNamed ? NAME_HEIGHT : DOT_SIZE;
    return { x: corner.x + PADDING + 4 + column * DOT_SIZE, y: corner.y + HEADER_HEIGHT + (row + 0.5) * rowHeight };
  };
  return {
    height: bottom + (groups.has(undefined) ? 2.25 * GAP : EDGE),
    box,
    machines: corners,
    units: new Map([...groups.values()].flatMap((group) => group.map((unit, i) => [unit.key, placeOf(unit, i)]))),
    isRing,
    isWide,
    isNamed,
  };
}

/**
 * Returns the top left corners of boxes on an ellipse. The first one is at the top; two stand side by side.
 * @param {number} count
 * @param {Layout["box"]} box
 * @param {number} width
 * @returns {Point[]}
 */
function ring(count, box, width) {
  const middle = (width - box.width) / 2;
  const radiusX = count === 1 ? 0 : Math.min(middle - EDGE, RING_RADIUS_MAX);
  const radiusY = box.height + LINK_LENGTH;
  const angles = Array.from({ length: count }, (_, i) => 2 * Math.PI * (i / count) - Math.PI / (count === 2 ? 1 : 2));
  // The outermost boxes use the whole width.
  const widest = Math.max(...angles.map((angle) => Math.abs(Math.cos(angle))));
  const points = angles.map((angle) => ({
    x: middle + (radiusX * Math.cos(angle)) / widest,
    y: radiusY * Math.sin(angle),
  }));
  const top = Math.min(...points.map(({ y }) => y));
  return points.map(({ x, y }) => ({ x: Math.round(x), y: Math.round(y - top) + EDGE }));
}

/**
 * Returns the top left corners of boxes in rows.
 * @param {number} count
 * @param {Layout["box"]} box
 * @param {number} width
 * @returns {Point[]}
 */
function grid(count, box, width) {
  const columns = Math.max(1, Math.min(count, Math.floor((width - 2 * EDGE + GAP) / (box.width + GAP))));
  const left = (width - columns * (box.width + GAP) + GAP) / 2;
  return Array.from({ length: count }, (_, i) => ({
    x: Math.round(left + (i % columns) * (box.width + GAP)),
    y: Math.floor(i / columns) * (box.height + GAP) + EDGE,
  }));
}
