/**
 * Returns a function that remembers its last result for each immutable object. Successive tables share the objects of the services that have not
 * changed, so an update costs little for each of those.
 */
export function memoize<Key extends object, Rest extends readonly unknown[], Result>(
  calculate: (key: Key, ...rest: Rest) => Result,
): (key: Key, ...rest: Rest) => Result {
  const known = new WeakMap<Key, { readonly rest: Rest; readonly result: Result }>();
  return (key, ...rest) => {
    const last = known.get(key);
    if (last?.rest.every((value, i) => value === rest[i]) === true) return last.result;
    const result = calculate(key, ...rest);
    known.set(key, { rest, result });
    return result;
  };
}
