// Finds the current line of lyrics, or the current chapter. Pure.

/**
 * The cues from `first` up to `end` are current. Cues with the same start are current together. Before the first cue,
 * the range is empty.
 * @param {{start_ms: number}[]} cues Sorted by start.
 * @param {number} positionMs
 */
export function cuesAt(cues, positionMs) {
  const next = cues.findIndex((cue) => cue.start_ms > positionMs);
  const end = next < 0 ? cues.length : next;
  const first = end === 0 ? 0 : cues.findIndex((cue) => cue.start_ms === cues[end - 1].start_ms);
  return { first, end };
}
