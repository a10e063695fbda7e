// All times are in the time zone of the browser.

export const TIME_ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone.replaceAll("_", " ");
export const minutes = new Intl.DateTimeFormat(undefined, { timeStyle: "short" });
export const seconds = new Intl.DateTimeFormat(undefined, { timeStyle: "medium" });
export const dayAndMinutes = new Intl.DateTimeFormat(undefined, {
  weekday: "short",
  hour: "numeric",
  minute: "2-digit",
});
const days = new Intl.DateTimeFormat(undefined, { weekday: "short" });

/**
 * Returns the labels of a time axis, at round local times. A narrow window leaves out the minor ones.
 * @param {number} startMs
 * @param {number} stepMs
 * @param {number} count the number of steps
 */
export function listTicks(startMs, stepMs, count) {
  const everyMinutes = count * stepMs > 3_600_000 ? 180 : 1;
  return Array.from({ length: count }, (_, i) => i).flatMap((i) => {
    const date = new Date(startMs + i * stepMs);
    const [minute, percent] = [60 * date.getHours() + date.getMinutes(), (100 * i) / count];
    // A label at either end would stick out.
    if (date.getSeconds() !== 0 || minute % everyMinutes !== 0 || percent < 6 || percent > 94) return [];
    const text = (minute === 0 && everyMinutes > 1 ? days : minutes).format(date);
    return { percent, text, isMinor: minute % (everyMinutes === 1 ? 3 : 2 * everyMinutes) !== 0 };
  });
}
