/**
 * Returns a function that remembers its last result for each immutable object, for as long as that object exists. It calculates again when one of
 * the further arguments differs.
 *
 * @internal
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
