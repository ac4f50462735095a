// Repeats the lookups behind hearts and stars, which have no place to show an error.

const PAUSE_MS = 3_000;

/**
 * Repeats a lookup for as long as its element is on the page. Resolves with null once that has left, or the node refuses.
 * @template Answer
 * @param {Element} element
 * @param {() => Promise<Answer>} lookUp
 */
export async function retryWhileShown(element, lookUp) {
  do {
    try {
      return await lookUp();
    } catch (failure) {
      const { outcome, wait_ms: waitMs } = /** @type {import('../../api.js').Failure} */ (failure);
      if (outcome === 'refused') return null;
      await new Promise((resolve) => setTimeout(resolve, Math.max(PAUSE_MS, waitMs ?? 0)));
    }
  } while (element.isConnected);
  return null;
}
