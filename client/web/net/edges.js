// Leaves a slow edge, and returns to the page's own edge once that works again. Loaded only in clusters with edges.

import { BASE } from './base.js';

/** A node is slow if its round trip exceeds twice that of another node by this much. */
const SLOW_MARGIN_MS = 150;
/** After this many late replies within this time, an edge is compared with the spare node. */
const LATE = { replies: 3, withinMs: 10_000 };
const COMPARE_EVERY_MS = 15_000;
const TRIAL = { requests: 4, pauseMs: 300, timeoutMs: 2_000 };
/** A node that serves pages answers a plain request for its WebSocket path with this status. */
const UPGRADE_REQUIRED = 426;

export class EdgeMonitor {
  /** The times of the recent late replies. @type {number[]} */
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
    const nowMs = performance.now();
    const from = nodes.origin;
    const isLate = tookMs > SLOW_MARGIN_MS && nodes.edges.has(from);
    if (isLate) this.#late = [...this.#late.filter((atMs) => nowMs - atMs < LATE.withinMs), nowMs];
    const isSlow = isLate && this.#late.length >= LATE.replies;

    const home = location.origin + BASE;
    const isAwayFromHome = from !== home && nodes.edges.has(home);
    if (nowMs < this.#compareFromMs || !(isSlow || isAwayFromHome)) return;
    this.#compareFromMs = nowMs + COMPARE_EVERY_MS * (1 + Math.random());

    const spare = nodes.after(from);
    const limitMs = isSlow ? (tookMs - SLOW_MARGIN_MS) / 2 : SLOW_MARGIN_MS + 2 * tookMs;
    for (const to of isSlow ? [spare, nodes.after(spare)] : [home]) {
      if (to === from || !(await answersWithin(to, limitMs))) continue;
      if (nodes.origin === from) {
        nodes.origin = to;
        nodes.moves += 1;
        this.#late = [];
      }
      return;
    }
  }
}

/**
 * Whether a node serves pages within the time limit. The first request is not timed, since it may have to connect.
 * @param {string} origin
 * @param {number} limitMs
 */
async function answersWithin(origin, limitMs) {
  for (let asked = 0; asked < TRIAL.requests; asked += 1) {
    const pauseMs = asked > 0 ? TRIAL.pauseMs : 0;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));

    const beganMs = performance.now();
    const signal = AbortSignal.timeout(TRIAL.timeoutMs);
    const answer = await fetch(`${origin}/web/room`, { signal }).catch(() => null);
    if (answer?.status !== UPGRADE_REQUIRED) return false;
    if (asked > 0 && performance.now() - beganMs > limitMs) return false;
  }
  return true;
}
