/** @import { PageHistory, PageMark, Series, Timeline } from "../core/history.ts" */
import { each, find, fromTemplate, setText } from "./dom.mjs";
import { drawLine, findHighest, formatBytes, formatNumber, placeValue, setPath } from "./graph.mjs";
import { read } from "./server.mjs";
import { dayAndMinutes, listTicks, minutes, seconds, TIME_ZONE } from "./times.mjs";

/** @param {string} unit */
const withUnit = (unit) => (/** @type {number} */ value) => formatNumber(value) + unit;

/** A graph that `needsTraffic` is left out for a service that has no such figure. */
const GRAPHS = /** @type {const} */ ([
  { field: "requests", title: "Requests", format: withUnit("/s"), needsTraffic: true },
  { field: "errors", title: "Errors", format: withUnit("/s"), needsTraffic: true },
  { field: "latencyMs", title: "Latency", format: withUnit(" ms"), needsTraffic: true },
  {
    field: "cpuPercent",
    title: "CPU",
    format: (/** @type {number} */ value) => `${value.toFixed(value < 10 ? 2 : 0)} %`,
    needsTraffic: false,
  },
  { field: "memoryBytes", title: "Memory", format: formatBytes, needsTraffic: false },
]);
/** Keeps the noise of an idle service from filling its graph. */
const CPU_TOP_MIN = 5;
const REFRESH_MS = 2_500;
/** The newest measurement can be this old. */
const LAG_MS = 60_000;

/** @param {Series} values */
const hasValues = (values) => values.some((value) => value !== null);

/** The graphs of one service, with a cursor that the pointer or the keyboard moves. */
export class TimelineView {
  #root;
  #charts;
  #service;
  /** @type {PageHistory | undefined} */
  #history;
  /** @type {"day" | "recent" | undefined} */
  #chosenRange;
  /**
   * It is a time, so that the cursor stays with its values while the graphs advance.
   * @type {number | undefined}
   */
  #cursorMs;
  #isLoading = false;

  /**
   * @param {HTMLElement} root
   * @param {string} service
   */
  constructor(root, service) {
    const charts = find(root, ".charts");
    this.#root = root;
    this.#charts = charts;
    this.#service = service;
    charts.ariaLabel = `Time in the graphs of ${service}`;
    for (const button of root.querySelectorAll("button"))
      button.addEventListener("click", () => {
        this.#chosenRange = button.value === "day" ? "day" : "recent";
        this.#cursorMs = undefined;
        this.#draw();
      });
    const point = (/** @type {PointerEvent} */ { clientX }) => {
      const { left, width } = charts.getBoundingClientRect();
      this.#moveTo(Math.floor(((clientX - left) / width) * (this.#timeline?.requests.length ?? 0)));
    };
    charts.addEventListener("pointermove", point);
    charts.addEventListener("pointerdown", point);
    // A finger leaves when it is lifted, which is when its owner wants to read the values.
    charts.addEventListener("pointerleave", ({ pointerType }) => pointerType === "touch" || this.#moveTo(undefined));
    charts.addEventListener("blur", () => this.#moveTo(undefined));
    charts.addEventListener("keydown", (event) => this.#press(event));
  }

  /** Keeps the graphs current for as long as they are visible. */
  async show() {
    if (this.#isLoading) return;
    this.#isLoading = true;
    do {
      if (!document.hidden) this.#history = (await read("history", { service: this.#service })) ?? this.#history;
      this.#draw();
      await new Promise((resolve) => setTimeout(resolve, REFRESH_MS));
    } while (this.#root.isConnected && this.#root.parentElement?.hidden === false);
    this.#isLoading = false;
  }

  /** Machines before 0.6.0 have only the last minutes, and so has a service that has just been deployed. */
  get #range() {
    const day = this.#history?.day;
    return (
      this.#chosenRange ?? (day && GRAPHS.some(({ field }) => hasValues(day[field].slice(0, -2))) ? "day" : "recent")
    );
  }

  get #timeline() {
    return this.#history?.[this.#range];
  }

  /** @param {number} atMs */
  #indexOf(atMs) {
    const { startMs = 0, stepMs = 1 } = this.#timeline ?? {};
    return Math.floor((atMs - startMs) / stepMs);
  }

  /** @param {number | undefined} index */
  #moveTo(index) {
    const timeline = this.#timeline;
    if (timeline === undefined) return;
    const { startMs, stepMs, requests } = timeline;
    this.#cursorMs =
      index === undefined ? undefined : startMs + stepMs * Math.min(Math.max(index, 0), requests.length - 1);
    this.#drawCursor(timeline);
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    const last = (this.#timeline?.requests.length ?? 0) - 1;
    const at = this.#cursorMs === undefined ? last : this.#indexOf(this.#cursorMs);
    const marked = this.#history?.marks.map(({ atMs }) => this.#indexOf(atMs)) ?? [];
    const stride = event.shiftKey ? 12 : 1;
    const next = {
      ArrowLeft: at - stride,
      ArrowDown: at - stride,
      ArrowRight: at + stride,
      ArrowUp: at + stride,
      Home: 0,
      End: last,
      PageUp: marked.findLast((index) => index < at) ?? 0,
      PageDown: marked.find((index) => index > at) ?? last,
    }[event.key];
    if (next === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    this.#moveTo(next);
  }

  #draw() {
    const [root, history, timeline] = [this.#root, this.#history, this.#timeline];
    root.hidden = history === undefined;
    if (history === undefined || timeline === undefined) return;
    const { startMs, stepMs, requests, silent } = timeline;
    const count = requests.length;
    for (const button of root.querySelectorAll("button")) button.ariaPressed = String(button.value === this.#range);
    const ticks = listTicks(startMs, stepMs, count);
    const marks = Map.groupBy(history.marks, ({ kind, atMs }) => `${kind} ${this.#indexOf(atMs)}`)
      .values()
      .flatMap((same) => same.slice(-1))
      .map(({ kind, atMs }) => ({ kind, percent: (100 * (this.#indexOf(atMs) + 0.5)) / count }))
      .filter(({ percent }) => percent > 0 && percent < 100)
      .toArray();
    const linesAt = (/** @type {{ percent: number }[]} */ places) =>
      places.map(({ percent }) => `M${percent},0V100`).join("");
    const gaps = silent.map((names, i) =>
      names.length === 0 ? "" : `M${(100 * i) / count},0h${100 / count}V100H${(100 * i) / count}Z`,
    );
    each(
      find(root, ".graphs"),
      GRAPHS.filter(({ field, needsTraffic }) => !needsTraffic || hasValues(timeline[field])),
      ({ field }) => field,
      () => fromTemplate("graph-template"),
      (figure, graph) => {
        drawGraph(figure, graph, timeline);
        setPath(figure, ".grid", linesAt(ticks));
        setPath(figure, ".silent", gaps.join(""));
        for (const kind of ["deploy", "restart", "boot"])
          setPath(figure, `[data-kind=${kind}]`, linesAt(marks.filter((mark) => mark.kind === kind)));
      },
    );
    place(find(root, ".axis"), ticks, (label, { text, isMinor }) => {
      setText(label, text);
      label.classList.toggle("minor", isMinor);
    });
    place(find(root, ".symbols"), marks, (symbol, { kind }) => (symbol.dataset["kind"] = kind));
    drawEvents(find(root, ".events"), history.events);
    this.#drawCursor(timeline);
  }

  /**
   * Shows the values under the cursor, or else the newest ones.
   * @param {Timeline} timeline
   */
  #drawCursor(timeline) {
    const { startMs, stepMs, requests, silent } = timeline;
    const index = this.#cursorMs === undefined ? undefined : Math.max(0, this.#indexOf(this.#cursorMs));
    const readings = GRAPHS.flatMap(({ field, title, format }) => {
      const figure = this.#charts.querySelector(`[data-key=${field}]`);
      if (figure === null) return [];
      const values = timeline[field];
      const newest = values.slice(-1 - Math.ceil(LAG_MS / stepMs)).findLast((value) => value !== null);
      const value = (index === undefined ? newest : values[index]) ?? undefined;
      const text = value !== undefined ? format(value) : hasValues(values) ? "no data" : "not measured";
      setText(find(figure, ".value"), text);
      find(figure, ".value").classList.toggle("missing", value === undefined);
      setPath(figure, ".cursor", index === undefined ? "" : `M${(100 * (index + 0.5)) / values.length},0V100`);
      return `${title} ${text}`;
    });
    const atMs = startMs + (index ?? 0) * stepMs;
    const period =
      stepMs < 60_000 ? seconds.format(atMs) : `${dayAndMinutes.format(atMs)} – ${minutes.format(atMs + stepMs)}`;
    const moment = index === undefined ? "Latest values" : period;
    const missing = silent[index ?? -1] ?? [];
    const notes = [
      ...(this.#history?.marks ?? []).flatMap((mark) => (this.#indexOf(mark.atMs) === index ? `${mark.text}.` : [])),
      ...(missing.length === 0 ? [] : [`Nothing was recorded on ${missing.join(", ")}.`]),
    ];
    setText(find(this.#root, ".moment"), moment);
    const hint = `Point at the graphs, or use the arrow keys. Times are in ${TIME_ZONE}, and memory is that of the largest replica.`;
    setText(find(this.#root, ".remark"), notes.join(" ") || hint);
    find(this.#root, ".remark").classList.toggle("hint", notes.length === 0);
    Object.assign(this.#charts, {
      ariaValueMax: String(requests.length - 1),
      ariaValueNow: String(index ?? requests.length - 1),
      ariaValueText: [`${moment}: ${readings.join(", ")}.`, ...notes].join(" "),
    });
  }
}

/**
 * @param {HTMLElement} figure
 * @param {(typeof GRAPHS)[number]} graph
 * @param {Timeline} timeline
 */
function drawGraph(figure, { field, title, format }, timeline) {
  const values = timeline[field];
  const highest = findHighest(values);
  const limit = field === "memoryBytes" ? timeline.limitBytes : undefined;
  // A limit that is far away would flatten the line.
  const showsLimit = limit !== undefined && limit <= 2 * highest;
  const top = Math.max(highest, showsLimit ? limit : 0, field === "cpuPercent" ? CPU_TOP_MIN : 0);
  drawLine(figure, values, top);
  setPath(figure, ".limit", showsLimit ? `M0,${placeValue(limit, top)}H100` : "");
  figure.classList.toggle("alarming", field === "errors" && highest > 0);
  figure.classList.toggle("unmeasured", !hasValues(values));
  setText(find(figure, ".title"), title);
  const peak = `peak ${format(highest)}${limit === undefined ? "" : ` of ${format(limit)}`}`;
  const time = minutes.format(timeline.startMs + values.indexOf(highest) * timeline.stepMs);
  setText(find(figure, ".scale"), highest === 0 ? "" : `${peak} at ${time}`);
}

/**
 * Puts an element at each place along the time axis.
 * @template {{ percent: number }} Item
 * @param {HTMLElement} parent
 * @param {readonly Item[]} items
 * @param {(element: HTMLElement, item: Item) => void} update
 */
function place(parent, items, update) {
  each(
    parent,
    items,
    (_, i) => String(i),
    () => document.createElement("span"),
    (element, item) => {
      element.style.left = `${item.percent}%`;
      update(element, item);
    },
  );
}

/**
 * @param {HTMLElement} list
 * @param {readonly PageMark[]} events
 */
function drawEvents(list, events) {
  list.hidden = events.length === 0;
  each(
    list,
    events,
    (_, i) => String(i),
    () => fromTemplate("event-template"),
    (item, { kind, atMs, untilMs, text }) => {
      find(item, ".symbol").dataset["kind"] = kind;
      setText(
        find(item, "time"),
        dayAndMinutes.format(atMs) + (untilMs === undefined ? "" : ` – ${minutes.format(untilMs)}`),
      );
      setText(find(item, ".event-text"), text);
    },
  );
}
