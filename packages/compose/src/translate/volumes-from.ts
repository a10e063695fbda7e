import type { Node } from "../node.ts";
import type { Mount } from "./mount.ts";
import type { Output } from "./output.ts";

/** An entry of `volumes_from`. */
interface Loan {
  readonly lender: Output;
  readonly node: Node;
  readonly isReadOnly: boolean;
}

function readLoans(out: Output, outputs: readonly Output[]): Loan[] {
  return (out.service.get("volumes_from")?.items ?? []).flatMap((node) => {
    if (node.text.startsWith("container:"))
      return node.refuse("cannot name a container: name a service of the project, or mount a named volume") ?? [];
    const [name = "", mode = "rw"] = node.text.replace(/^service:/, "").split(/:(.*)/s);
    const lender = outputs.find(({ service }) => service.origin.key === name);
    if (lender === undefined) return node.refuse(`names ${name}, which is not defined or needs --profile`) ?? [];
    if (!/^r[ow]$/.test(mode)) return node.refuse(`has the mode ${mode}: write ro or rw`) ?? [];
    if ([out, lender].some((one) => ["Global", "Pin", "AtMostOnce"].some((key) => one.last(key) !== undefined)))
      return (
        node.refuse("needs both services on one machine, so neither can be global, or have Pin or AtMostOnce") ?? []
      );
    // As in Compose, the lender starts first, and so fills new volumes from its image.
    if (!out.assignments.some(({ name: key, value }) => key === "After" && value === `${lender.name}.service`)) {
      out.add("Unit", "After", `${lender.name}.service`, node);
      out.afterStart.push(lender.name);
    }
    return { lender, node, isReadOnly: mode === "ro" };
  });
}

/** Translates `volumes_from`. Returns the mounts that services borrow, and the pairs of services that must share a machine. */
export function borrowVolumes(outputs: readonly Output[], own: readonly Mount[]) {
  const loans = new Map(outputs.map((out) => [out, readLoans(out, outputs)]));
  /** Returns all direct and indirect lenders. Of two mounts at one path, that of the earlier lender counts. */
  const follow = (out: Output, seen: readonly Output[]): Loan[] =>
    (loans.get(out) ?? []).toReversed().flatMap((loan) => {
      if (seen.includes(loan.lender)) return loan.node.refuse("has a cycle") ?? [];
      const further = follow(loan.lender, [...seen, loan.lender]);
      return [loan, ...further.map((one) => ({ ...loan, ...one, isReadOnly: loan.isReadOnly || one.isReadOnly }))];
    });
  const [borrowed, pairs]: [Mount[], Output[][]] = [[], []];
  for (const out of outputs) {
    if (loans.values().some((list) => list.some(({ lender }) => lender === out)))
      out.lenders.push({ service: out.name, isReadOnly: false, position: out.position });
    const taken = new Set(own.filter((mount) => mount.out === out).map(({ target }) => target));
    for (const { lender, node, isReadOnly } of follow(out, [out])) {
      pairs.push([out, lender]);
      out.lenders.push({ service: lender.name, isReadOnly, position: node.position });
      for (const mount of own.filter((one) => one.out === lender && !taken.has(one.target))) {
        taken.add(mount.target);
        // As under Docker, the borrower gets the anonymous volumes of the first replica.
        const instance = mount.instance && "1";
        borrowed.push({ ...mount, out, node, instance, isReadOnly: isReadOnly || mount.isReadOnly });
      }
    }
  }
  return { borrowed, pairs };
}
