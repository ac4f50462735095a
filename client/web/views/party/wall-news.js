// The short-lived messages on the wall: reactions, arrivals and new requests.

import { rpc, watch } from '../../state/app.js';
import { showOrder, watchOrder } from '../../state/order.js';
import { News } from '../../state/party-news.js';
import { visit } from '../../state/visit.js';
import { avatar, h } from '../../ui/dom.js';
import { reactionBadge } from './reactions.js';

const TICKER = { everyMs: 1_500, lastsMs: 8_000, max: 3 };
/** The floating reactions. Their animation in styles/party.css has the same duration. */
const FLOAT = { lastsMs: 5_000, max: 40 };
const POLL_PAUSE_MS = { usual: 200, failed: 3_000 };
/** The most rows that one response can have. */
const REQUESTS_MAX = 500;

/** @param {AbortSignal} signal */
export function wallNews(signal) {
  const news = new News();
  const ticker = h('div', { id: 'wall-news', role: 'log' });
  const floats = h('div', { id: 'wall-reactions', ariaHidden: 'true' });

  followPeople(signal, news);
  followRequests(signal, news);
  followReactions(signal, ({ kind, by }) => {
    if (kind === 'hello') return news.seePeople([by]);
    const float = h('p', '', reactionBadge(kind), h('bdi', '', by));
    float.style.setProperty('--x', `${Math.random()}`);
    showFor(floats, float, FLOAT);
  });

  const timer = setInterval(() => {
    const line = news.take();
    if (line) showFor(ticker, h('p', '', avatar(line.by), h('span', '', line.text)), TICKER);
  }, TICKER.everyMs);
  signal.addEventListener('abort', () => clearInterval(timer));
  return [ticker, floats];
}

/**
 * Shows an element for a while. Beyond `max` children, the oldest one is removed early.
 * @param {Element} parent
 * @param {Element} element
 * @param {{lastsMs: number, max: number}} limits
 */
function showFor(parent, element, { lastsMs, max }) {
  parent.append(element);
  if (parent.childElementCount > max) parent.firstElementChild?.remove();
  setTimeout(() => element.remove(), lastsMs);
}

/**
 * Notices arrivals in the list of listeners, as long as that list is complete. Web pages also announce themselves with
 * a `hello` reaction, but other clients do not.
 * @param {AbortSignal} signal
 * @param {News} news
 */
function followPeople(signal, news) {
  const initial = visit.room?.here;
  let wasComplete = false;
  watch(signal, () => {
    const here = visit.room?.here;
    // The node has not sent a list yet.
    if (!here || (here === initial && here.total === 0)) return;

    const isComplete = here.total === here.listeners.length;
    if (isComplete) {
      const names = here.listeners.map(({ user }) => user);
      // The people in the first complete list were there before, so they are not announced.
      news.seePeople(names, !wasComplete);
    }
    wasComplete = isComplete;
  });
}

/**
 * @param {AbortSignal} signal
 * @param {News} news
 */
function followRequests(signal, news) {
  let isFirst = true;
  const load = async () => {
    let order = await showOrder();
    if (order.requests > order.rows.length) order = await showOrder(0, Math.min(order.requests, REQUESTS_MAX));
    if (!order.isWhole) return;

    const requests = order.rows.filter((row) => row.section === 'request' && !row.announcement && !row.resumes);
    news.seeRequests(requests, isFirst);
    isFirst = false;
  };

  watchOrder(signal, load);
  load();
}

/**
 * @param {AbortSignal} signal
 * @param {(reaction: import('../../wire.js').Reaction) => void} show
 */
async function followReactions(signal, show) {
  let after = 0;
  while (!signal.aborted) {
    // No call is made that is bound to fail, because that would make the wall switch to another node.
    const isServed = visit.room?.link === 'live';
    // The wall already shows connection trouble.
    const reply = isServed ? await rpc('Party/Reactions', { room: visit.code, after }).catch(() => null) : null;
    for (const reaction of reply?.reactions ?? []) {
      after = reaction.id;
      show(reaction);
    }

    const pauseMs = reply ? POLL_PAUSE_MS.usual : POLL_PAUSE_MS.failed;
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
