// Reads shortcuts on keyboards of any script. Pure.

/** A character of Cyrillic, Greek, Arabic or another script that is not Latin. */
const NOT_LATIN = /^[^\p{ASCII}\p{Script=Latin}]+$/u;

/**
 * The event's key. A layout without Latin letters gets the letter that a US keyboard has in that place.
 * @param {{key: string, code: string}} event
 */
export function latinKey({ key, code }) {
  if (!NOT_LATIN.test(key) || !code.startsWith('Key')) return key;
  return code.slice('Key'.length).toLowerCase();
}
