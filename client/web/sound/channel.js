// Selects the part of the stereo sound that a page plays. Two pages that take one side each make a stereo pair.

/**
 * The channels for an output buffer. The browser plays a single channel on both sides.
 * @param {Float32Array[]} channels
 * @param {string} channel `left`, `right` or `mono`. Anything else is stereo.
 */
export function pick(channels, channel) {
  const [left, right = left] = channels;
  if (channel === 'left') return [left];
  if (channel === 'right') return [right];
  return channel === 'mono' ? [left.map((sample, frame) => (sample + right[frame]) / 2)] : channels;
}
