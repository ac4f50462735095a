// Cuts a file of stations into parts that each fit into a request. The node parses them. A file may
// be in any encoding, so the strings here have one character for each byte.

/** This much still fits into one request once it is encoded as base64. */
export const PART_BYTES_MAX = 45 << 10;

const WEB_ADDRESS = /(?:https?|icy):\/\//i;
const LINE_BREAK = /[\r\n]+/;

/**
 * @typedef {object} Entries
 * @property {string} head What each part must start with.
 * @property {string[]} entries
 */

/**
 * @param {Uint8Array} bytes
 * @returns {{parts: string[], skipped: number}} `skipped` counts the entries that are in no part.
 */
export function stationParts(bytes) {
  if (bytes.length <= PART_BYTES_MAX) return { parts: [asCharacters(bytes)], skipped: 0 };

  const { head, entries } = entriesOf(asCharacters(withoutUtf16(bytes)));
  const usable = entries.filter((entry) => WEB_ADDRESS.test(entry) && head.length + entry.length <= PART_BYTES_MAX);

  /** @type {string[]} */
  const parts = [];
  let part = head;
  for (const entry of usable) {
    if (part.length + entry.length > PART_BYTES_MAX) {
      parts.push(part);
      part = head;
    }
    part += entry;
  }

  // Even a part without entries is sent, so that the node says what is wrong with the file.
  parts.push(part.slice(0, PART_BYTES_MAX));
  return { parts, skipped: entries.length - usable.length };
}

/** @param {Uint8Array} bytes */
function asCharacters(bytes) {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}

/**
 * Turns UTF-16 into UTF-8, in which line breaks and tags are single bytes.
 * @param {Uint8Array} bytes
 */
function withoutUtf16(bytes) {
  const mark = asCharacters(bytes.subarray(0, 2));
  if (mark !== '\xff\xfe' && mark !== '\xfe\xff') return bytes;

  const text = new TextDecoder(mark === '\xff\xfe' ? 'utf-16le' : 'utf-16be').decode(bytes);
  return new TextEncoder().encode(text);
}

/**
 * @param {string} content
 * @returns {Entries}
 */
function entriesOf(content) {
  const text = content.replace(/^\xef\xbb\xbf/, '');
  if (text.trimStart().startsWith('<')) {
    const [head = '', ...entries] = text.split(/(?=<(?:track|entry|entryref|audio|media)[\s>])/i);
    return { head, entries };
  }

  const lines = text.split(LINE_BREAK).filter((line) => line.trim() !== '');
  return lines.some((line) => /^\s*file\d+\s*=/i.test(line)) ? plsEntries(lines) : m3uEntries(lines);
}

/**
 * The lines of an entry share a number, and need not follow each other.
 * @param {string[]} lines
 * @returns {Entries}
 */
function plsEntries(lines) {
  /** @type {Map<string, string>} */
  const entries = new Map();
  for (const line of lines) {
    const number = /^\s*(?:file|title)(\d+)\s*=/i.exec(line)?.[1];
    if (number) entries.set(number, `${entries.get(number) ?? ''}${line}\n`);
  }
  return { head: '[playlist]\n', entries: [...entries.values()] };
}

/**
 * An entry ends with its address. Logos and other properties are left out, since they take most of
 * the space.
 * @param {string[]} lines
 * @returns {Entries}
 */
function m3uEntries(lines) {
  const entries = [];
  let entry = '';
  for (const line of lines) {
    entry += `${line.replace(/^(#EXTINF:-?\d+),?(?: +[\w-]+="[^"]*")+ *,/, '$1,')}\n`;
    if (line.trimStart().startsWith('#')) continue;
    entries.push(entry);
    entry = '';
  }
  return { head: '', entries };
}
