// Numbers and times as text.

/** @param {number} count @param {string} one */
export const counted = (count, one, many = `${one}s`) => `${count.toLocaleString('en')} ${count === 1 ? one : many}`;

/** As `3:07` or `1:03:07`. @param {number} ms */
export function minutes(ms) {
  const part = (/** @type {number} */ unitMs) => `${Math.floor(ms / unitMs) % 60}`.padStart(2, '0');
  return `${ms < 3.6e6 ? Math.floor(ms / 60_000) : `${Math.floor(ms / 3.6e6)}:${part(60_000)}`}:${part(1000)}`;
}

/** As `1 h 12 min`. @param {number} ms */
export function duration(ms) {
  const all = Math.round(ms / 60_000);
  return all < 60 ? `${all} min` : `${Math.floor(all / 60).toLocaleString('en')} h ${all % 60} min`;
}

/** @param {number} unix */
export const dateTime = (unix) =>
  new Date(unix * 1000).toLocaleString(undefined, {
    month: 'short',
    day: 'numeric',
    hour: 'numeric',
    minute: '2-digit',
  });

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @type {Record<string, string>} */
export const ROLES = { listener: 'Listener', guest: 'Guest', dj: 'DJ', owner: 'Owner' };
