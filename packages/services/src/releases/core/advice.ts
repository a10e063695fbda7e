// Advice tells the user how a service behaves, and is worth reading only once. The record of a service has the ids of
// the advice that its deploys have given: that of the server, which is below, and that of the client about its files.
import type { ServiceView } from "@keelson/service-records/core";
import { describeProtection } from "../../backups/core/deploys.ts";
import { identifyAdvice } from "../../core/advice-id.ts";
import type { Change, Proposal, Proposed } from "../../core/proposal.ts";
import { describeData } from "../../data/core/notes.ts";
import type { NextState } from "../../gate/next-state.ts";

/** The facts about the cluster that its records do not have. */
export interface ClusterKind {
  readonly isEmbedded: boolean;
  readonly hasMtls: boolean;
}

interface Advice {
  readonly text: string;
  /** Whether this change is an occasion to give it. */
  readonly isDue: boolean;
}

/** Returns all of the server's advice that applies to a service after a change. */
export function listAdvice(view: ServiceView, change: Change & Proposed, cluster: ClusterKind): Advice[] {
  const { kind, proposal, record } = change;
  const texts = describeData(view, proposal);
  if (cluster.isEmbedded) texts.push(...describeUnsupported(proposal));
  else if (proposal.places !== undefined) texts.push(...describeProtection(view, proposal, cluster.hasMtls));
  const advice = texts.map((text) => ({ text, isDue: kind !== "unchanged" }));
  const { noSurge } = record.wanted;
  if (record.good !== undefined && noSurge !== undefined)
    advice.push({ text: `no surge replica, since ${noSurge}`, isDue: kind === "revision" });
  return advice;
}

/** Returns the advice that is due, and whose id is not among the `given` ones. */
export function selectNewAdvice(advice: readonly Advice[], given: readonly string[] = []): string[] {
  return advice.filter(({ text, isDue }) => isDue && !given.includes(identifyAdvice(text))).map(({ text }) => text);
}

/** Returns the new advice for a deploy, and records it. Advice that no longer applies is forgotten. */
export function giveAdvice(next: NextState, change: Change, cluster: ClusterKind): string[] {
  const { name, advice: ofClient } = change.proposal;
  const record = next.get(name);
  const advice = listAdvice(next.view, { ...change, record }, cluster);
  // A client of 0.6.0 sends no ids. It repeats its own advice, and gets all of the server's.
  const earlier = ofClient === undefined ? [] : (record.givenAdvice ?? []);
  const given = advice.filter(({ text, isDue }) => isDue || earlier.includes(identifyAdvice(text)));
  const ids = ofClient && [...ofClient, ...given.map(({ text }) => identifyAdvice(text))].sort();
  if (ids?.join() !== record.givenAdvice?.join()) next.update(name, { givenAdvice: ids });
  return selectNewAdvice(advice, earlier);
}

function describeUnsupported({ runtime, settings }: Proposal): string[] {
  const httpPorts = runtime.ports.some(({ isHttp }) => isHttp) ? 1 : 0;
  const keys = {
    "Listen=": settings.listeners.length > 0,
    "Certificate=": settings.certificate !== undefined,
    "Alias=": settings.aliases.length > 0,
    "AllowFrom=": settings.allowFrom.length > 0,
    "a Port= other than the first with /http": runtime.ports.length > httpPorts,
  };
  return Object.entries(keys)
    .filter(([, isUsed]) => isUsed)
    .map(([key]) => `${key} has no effect without systemd`);
}
