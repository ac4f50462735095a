// Guests of one name are numbered by the node. Pure.

/**
 * The number that the node has added to a guest's name because it was in use, or an empty string.
 * @param {string} typed
 * @param {string} given
 */
export function addedNumber(typed, given) {
  const wanted = typed.trim().replace(/\s+/g, ' ');
  const [, stem, number] = given.match(/^(.+) (\d+)$/) ?? [];
  // A long name is shortened to make room for its number.
  return stem && given !== wanted && wanted.startsWith(stem) ? number : '';
}
