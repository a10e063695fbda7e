import { byId, setText } from "./dom.mjs";

/** The printed URL carries the token after "#", which browsers send to no server by themselves. */
const token = new URLSearchParams(location.hash.slice(1)).get("token") ?? "";
const headers = { Authorization: `Bearer ${token}` };

/**
 * Problems by their subjects, so that the success of one does not hide the problem of another.
 * @type {Map<"cluster" | "events" | "log" | "act", string>}
 */
const problems = new Map();

/**
 * Shows the problem of a subject above the page, or removes it.
 * @param {"cluster" | "events" | "log" | "act"} subject
 * @param {string | undefined} problem
 */
export function notice(subject, problem) {
  if (problem === undefined) problems.delete(subject);
  else problems.set(subject, problem);
  const element = byId("notice");
  setText(element, [...new Set(problems.values())].join("\n"));
  element.hidden = problems.size === 0;
}

/**
 * Receives a stream of JSON values from the server until the result is closed. The browser connects again by itself.
 * @template Value
 * @param {"events" | "log"} path
 * @param {Record<string, string>} query
 * @param {(value: Value) => void} show
 * @returns {EventSource}
 */
export function receive(path, query, show) {
  const url = `${path}?${new URLSearchParams({ ...query, token })}`;
  const source = new EventSource(url);
  source.onmessage = ({ data }) => show(JSON.parse(data));
  source.onopen = () => notice(path, undefined);
  source.onerror = () => void explain(source, path, url);
  return source;
}

const LOST =
  "The cluster does not answer. This page connects again by itself. If the cluster was started again, open the URL that it has printed.";

/**
 * An EventSource does not report why it has failed. When it has given up, the server is asked once more for its reason.
 * @param {EventSource} source
 * @param {"events" | "log"} path
 * @param {string} url
 */
async function explain(source, path, url) {
  notice(path, source.readyState === EventSource.CLOSED ? await answerOf(url) : LOST);
}

/**
 * Fetches one JSON value. Returns undefined after a failure, which the stream of events reports if it lasts.
 * @template Value
 * @param {"history"} path
 * @param {Record<string, string>} query
 * @returns {Promise<Value | undefined>}
 */
export async function read(path, query) {
  try {
    const response = await fetch(`${path}?${new URLSearchParams(query)}`, { headers });
    return response.ok ? await response.json() : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Controls a machine, a unit or a service.
 * @param {"act" | "control" | "service"} path
 * @param {Record<string, string>} query
 */
export async function act(path, query) {
  notice("act", await answerOf(`${path}?${new URLSearchParams(query)}`, { method: "POST", headers }));
}

/**
 * Returns why the server refuses a request; undefined when it does not.
 * @param {string} url
 * @param {RequestInit} [options]
 * @returns {Promise<string | undefined>}
 */
async function answerOf(url, options) {
  try {
    const response = await fetch(url, options);
    if (!response.ok) return await response.text();
    await response.body?.cancel();
    return undefined;
  } catch {
    return LOST;
  }
}
