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

/** As `recall`, for this tab only. It survives a reload. @param {string} key */
export function recallInTab(key) {
  try {
    return sessionStorage.getItem(`jam.${key}`);
  } catch {
    return null;
  }
}

/** @param {string} key @param {string} value */
export function keepInTab(key, value) {
  try {
    sessionStorage.setItem(`jam.${key}`, value);
  } catch {
    // A reload then starts as a new tab does.
  }
}
