export const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;

/** Measures several sides in turns, so that a noisy host affects all of them alike. Returns the results of each side. */
export async function measureInTurns<Side, Result>(
  sides: readonly Side[],
  rounds: number,
  measure: (side: Side) => Promise<Result>,
): Promise<Result[][]> {
  const entries = sides.map((side) => ({ side, results: [] as Result[] }));
  for (let round = 0; round < rounds; round++)
    for (const { side, results } of round % 2 === 0 ? entries : entries.toReversed()) results.push(await measure(side));
  return entries.map(({ results }) => results);
}
