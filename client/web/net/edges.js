// Leaves a slow edge, and returns to the page's own edge once that works again. Loaded only in clusters with edges.

import { BASE } from './base.js';

/** A node is slow if it takes this much longer than twice another one. */
const SLOW_MARGIN_MS = 150;
/** After so many late replies within this time, an edge is compared with the spare. */
const LATE = { replies: 3, withinMs: 10_000 };
const COMPARE_EVERY_MS = 15_000;
const TRIAL = { requests: 4, pauseMs: 300, timeoutMs: 2_000 };

export class EdgeMonitor {
  /** When late replies came. @type {number[]} */
  #late = [];
  #compareFromMs = 0;
  #nodes;

  /** @param {import('./nodes.js').Nodes} nodes */
  constructor(nodes) {
    this.#nodes = nodes;
  }

  /** @param {number} tookMs The round trip of a clock probe. */
  async observe(tookMs) {
    const nodes = this.#nodes;
    const [nowMs, from] = [performance.now(), nodes.origin];
    const isLate = tookMs > SLOW_MARGIN_MS && nodes.edges.has(from);
    if (isLate) this.#late = [...this.#late.filter((atMs) => nowMs - atMs < LATE.withinMs), nowMs];
    const isSlow = isLate && this.#late.length >= LATE.replies;
    const home = location.origin + BASE;
    if (nowMs < this.#compareFromMs || !(isSlow || (from !== home && nodes.edges.has(home)))) return;
    this.#compareFromMs = nowMs + COMPARE_EVERY_MS * (1 + Math.random());
    const spare = nodes.after(from);
    const limitMs = isSlow ? (tookMs - SLOW_MARGIN_MS) / 2 : SLOW_MARGIN_MS + 2 * tookMs;
    for (const to of isSlow ? [spare, nodes.after(spare)] : [home]) {
      if (to === from || !(await answersWithin(to, limitMs))) continue;
      if (nodes.origin === from) [nodes.origin, nodes.moves, this.#late] = [to, nodes.moves + 1, []];
      return;
    }
  }
}

/** Whether a node serves pages, and promptly. The first request may have to connect. @param {string} origin @param {number} limitMs */
async function answersWithin(origin, limitMs) {
  for (let asked = 0; asked < TRIAL.requests; asked += 1) {
    await new Promise((resolve) => setTimeout(resolve, asked && TRIAL.pauseMs));
    const beganMs = performance.now();
    const answer = await fetch(`${origin}/web/room`, { signal: AbortSignal.timeout(TRIAL.timeoutMs) }).catch(
      () => null,
    );
    if (answer?.status !== 426 || (asked > 0 && performance.now() - beganMs > limitMs)) return false;
  }
  return true;
}
