/** @import { Page, PageLink, PageMachine } from "../core/page.ts" */
/** @import { Layout } from "./map-layout.mjs" */
import { byId, each, setText } from "./dom.mjs";
import { layOut } from "./map-layout.mjs";

/** Width of a letter, and of the space around a name in its box. */
const LETTER_WIDTH = 7.7;
const NAME_MARGIN = 36;

/** @type {Page | undefined} */
let shown;

/**
 * Draws the machines, the links between them, and their units. A unit that moves glides to its new machine.
 * @param {Page} page
 */
export function drawMap(page) {
  shown = page;
  const map = byId("map");
  const layout = layOut(page, map.clientWidth);
  map.style.height = `${layout.height}px`;
  drawLinks(layout.isRing ? page.links : [], layout);
  drawBoxes(page.machines, layout);
  drawUnits(page.units, layout);
}

new ResizeObserver(() => shown && drawMap(shown)).observe(byId("map"));

/**
 * @param {Page["links"]} links
 * @param {Layout} layout
 */
function drawLinks(links, { machines, box }) {
  each(
    byId("links"),
    links,
    ({ from, to }) => `${from} ${to}`,
    () => svg("line"),
    (line, /** @type {PageLink} */ { from, to, state }) => {
      const [a, b] = [machines.get(from), machines.get(to)];
      if (a === undefined || b === undefined) return;
      const [x, y] = [box.width / 2, box.height / 2];
      setAttributes(line, { x1: a.x + x, y1: a.y + y, x2: b.x + x, y2: b.y + y });
      line.dataset["state"] = state;
    },
  );
}

/**
 * Draws each machine as a box with its name, and with what is special about it: its trouble, or that it leads etcd.
 * @param {Page["machines"]} machines
 * @param {Layout} layout
 */
function drawBoxes(machines, { machines: places, box, isWide }) {
  const create = () => {
    const group = svg("g");
    const [label, note] = [svg("text"), svg("text")];
    note.classList.add("note");
    setAttributes(label, { x: 12, y: 18 });
    group.append(svg("rect"), label, note);
    return group;
  };
  each(
    byId("boxes"),
    machines,
    ({ name }) => name,
    create,
    (group, { name, status, isLeader }) => {
      moveTo(group, places.get(name));
      group.dataset["tone"] = status.tone;
      group.classList.toggle("leader", isLeader);
      const [rect, label, note] = group.children;
      if (rect === undefined || label === undefined || note === undefined) return;
      setAttributes(rect, { ...box, rx: 9 });
      setText(label, shorten(name, isWide ? box.width / 2 : box.width));
      setAttributes(note, { x: box.width - 12, y: 18 });
      setText(note, !isWide ? "" : status.tone !== "good" ? status.text : isLeader ? "leader" : "");
    },
  );
}

/**
 * @param {Page["units"]} units
 * @param {Layout} layout
 */
function drawUnits(units, { units: places, isNamed, box }) {
  const create = () => {
    const [group, dot, label] = [svg("g"), svg("circle"), svg("text")];
    setAttributes(dot, { r: 4 });
    setAttributes(label, { x: 10 });
    group.append(dot, label);
    return group;
  };
  each(
    byId("dots"),
    units,
    ({ key }) => key,
    create,
    (group, { key, name, status }) => {
      moveTo(group, places.get(key));
      if (group.lastElementChild !== null) setText(group.lastElementChild, shorten(name, box.width));
      group.dataset["tone"] = status.tone;
      group.classList.toggle("named", isNamed);
    },
  );
}

/**
 * Shortens a name to the width that it has.
 * @param {string} name
 * @param {number} width
 */
function shorten(name, width) {
  const length = Math.floor((width - NAME_MARGIN) / LETTER_WIDTH);
  return name.length > length ? `${name.slice(0, length - 1)}…` : name;
}

/**
 * Moves by a CSS property, so that style.css can animate it.
 * @param {SVGElement} element
 * @param {import("./map-layout.mjs").Point} [point]
 */
function moveTo(element, { x, y } = { x: 0, y: 0 }) {
  element.style.transform = `translate(${x}px, ${y}px)`;
}

/**
 * @param {Element} element
 * @param {Readonly<Record<string, number>>} attributes
 */
function setAttributes(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
}

/**
 * @template {"g" | "line" | "circle" | "rect" | "text"} Name
 * @param {Name} name
 * @returns {SVGElementTagNameMap[Name]}
 */
function svg(name) {
  return document.createElementNS("http://www.w3.org/2000/svg", name);
}
