// What this browser remembers. Where it may store nothing, the page remembers until it is closed.

/** @type {Map<string, string>} */
const remembered = new Map();

/** @param {string} key */
export function recall(key) {
  try {
    return localStorage.getItem(`jam.${key}`) ?? remembered.get(key) ?? null;
  } catch {
    return remembered.get(key) ?? null;
  }
}

/** @param {string} key @param {string | number} value */
export function keep(key, value) {
  remembered.set(key, `${value}`);
  try {
    localStorage.setItem(`jam.${key}`, `${value}`);
  } catch {
    // It is remembered above.
  }
}
