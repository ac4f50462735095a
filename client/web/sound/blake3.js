// BLAKE3's default hash, which names segments. Browsers lack it, and on plain HTTP they offer no hash at all.

const IV = Int32Array.of(
  0x6a09e667,
  0xbb67ae85,
  0x3c6ef372,
  0xa54ff53a,
  0x510e527f,
  0x9b05688c,
  0x1f83d9ab,
  0x5be0cd19,
);
const PERMUTATION = [2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8];
const CHUNK_START = 1;
const CHUNK_END = 2;
const PARENT = 4;
const ROOT = 8;

const BLOCK_BYTES = 64;
const CHUNK_BYTES = 1024;

/** The order of a block's words in each of the seven rounds. */
const SCHEDULE = new Uint8Array(7 * 16);
for (let at = 0; at < SCHEDULE.length; at += 1) {
  SCHEDULE[at] = at < 16 ? at : SCHEDULE[(at & ~15) - 16 + PERMUTATION[at & 15]];
}

const state = new Int32Array(16);
const block = new Int32Array(16);
/** Browsers run on little-endian machines, which is the hash's byte order. */
const blockBytes = new Uint8Array(block.buffer);

/**
 * @param {Uint8Array} bytes
 * @returns {string} 64 hex digits.
 */
export function blake3(bytes) {
  const hash = new Uint8Array(subtree(bytes, 0, ROOT).buffer);
  return Array.from(hash, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/**
 * The chaining value of a chunk, or of a tree of chunks.
 * @param {Uint8Array} bytes
 * @param {number} firstChunk
 * @param {number} rootFlag
 * @returns {Int32Array}
 */
function subtree(bytes, firstChunk, rootFlag) {
  const value = IV.slice();
  if (bytes.length > CHUNK_BYTES) {
    // The left subtree gets the largest power of two that leaves some bytes for the right one.
    const split = 2 ** (31 - Math.clz32(bytes.length - 1));
    const left = subtree(bytes.subarray(0, split), firstChunk, 0);
    block.set(subtree(bytes.subarray(split), firstChunk + split / CHUNK_BYTES, 0), 8);
    block.set(left);
    compress(value, 0, BLOCK_BYTES, PARENT | rootFlag);
    return value;
  }

  for (let at = 0; at === 0 || at < bytes.length; at += BLOCK_BYTES) {
    const length = Math.min(BLOCK_BYTES, bytes.length - at);
    for (let n = 0; n < BLOCK_BYTES; n += 1) blockBytes[n] = n < length ? bytes[at + n] : 0;
    const flags = (at === 0 ? CHUNK_START : 0) | (at + length === bytes.length ? CHUNK_END | rootFlag : 0);
    compress(value, firstChunk, length, flags);
  }
  return value;
}

/**
 * Compresses `block` into a chaining value.
 * @param {Int32Array} value
 * @param {number} counter
 * @param {number} length
 * @param {number} flags
 */
function compress(value, counter, length, flags) {
  state.set(value);
  state.set(IV, 8);
  state[12] = counter;
  state[13] = 0;
  state[14] = length;
  state[15] = flags;

  for (let at = 0; at < SCHEDULE.length; at += 16) {
    for (let n = 0; n < 4; n += 1) mix(n, 4 + n, 8 + n, 12 + n, at + 2 * n);
    for (let n = 0; n < 4; n += 1) mix(n, 4 + ((n + 1) & 3), 8 + ((n + 2) & 3), 12 + ((n + 3) & 3), at + 8 + 2 * n);
  }

  for (let n = 0; n < 8; n += 1) value[n] = state[n] ^ state[n + 8];
}

/**
 * The specification's function G, on four words of the state.
 * @param {number} a
 * @param {number} b
 * @param {number} c
 * @param {number} d
 * @param {number} at The position of its two message words in the schedule.
 */
function mix(a, b, c, d, at) {
  for (let half = 0; half < 2; half += 1) {
    state[a] += state[b] + block[SCHEDULE[at + half]];
    state[d] = rotate(state[d] ^ state[a], half ? 8 : 16);
    state[c] += state[d];
    state[b] = rotate(state[b] ^ state[c], half ? 7 : 12);
  }
}

/**
 * @param {number} word
 * @param {number} bits
 */
function rotate(word, bits) {
  return (word >>> bits) | (word << (32 - bits));
}
