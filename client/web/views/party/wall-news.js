// What passes over the wall: reactions, arrivals and new requests.

import { rpc, watch } from '../../state/app.js';
import { showOrder, watchOrder } from '../../state/order.js';
import { News } from '../../state/party-news.js';
import { visit } from '../../state/visit.js';
import { avatar, h } from '../../ui/dom.js';
import { reactionBadge } from './reactions.js';

const LINE = { everyMs: 1_500, lastsMs: 8_000, max: 3 };
/** styles/party.css has the same time. */
const FLOAT = { lastsMs: 5_000, max: 40 };
const POLL_PAUSE_MS = { usual: 200, failed: 3_000 };
/** The most rows in one answer. */
const REQUESTS_MAX = 500;

/** @param {AbortSignal} signal */
export function wallNews(signal) {
  const news = new News();
  const [ticker, floats] = [
    h('div', { id: 'wall-news', role: 'log' }),
    h('div', { id: 'wall-reactions', ariaHidden: 'true' }),
  ];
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
    if (line) showFor(ticker, h('p', '', avatar(line.by), h('span', '', line.text)), LINE);
  }, LINE.everyMs);
  signal.addEventListener('abort', () => clearInterval(timer));
  return [ticker, floats];
}

/** @param {Element} parent @param {Element} element @param {{lastsMs: number, max: number}} limits */
function showFor(parent, element, { lastsMs, max }) {
  parent.append(element);
  if (parent.childElementCount > max) parent.firstElementChild?.remove();
  setTimeout(() => element.remove(), lastsMs);
}

/** Pages say hello. This finds other clients, as long as the list of listeners is complete. @param {AbortSignal} signal @param {News} news */
function followPeople(signal, news) {
  const unknown = visit.room?.here;
  let wasComplete = false;
  watch(signal, () => {
    const here = visit.room?.here;
    if (!here || (here === unknown && here.total === 0)) return;
    const isComplete = here.total === here.listeners.length;
    if (isComplete)
      news.seePeople(
        here.listeners.map(({ user }) => user),
        !wasComplete,
      );
    wasComplete = isComplete;
  });
}

/** @param {AbortSignal} signal @param {News} news */
function followRequests(signal, news) {
  let isFirst = true;
  const load = async () => {
    let order = await showOrder();
    if (order.requests > order.rows.length) order = await showOrder(0, Math.min(order.requests, REQUESTS_MAX));
    if (!order.isWhole) return;
    news.seeRequests(
      order.rows.filter((row) => row.section === 'request' && !row.announcement && !row.resumes),
      isFirst,
    );
    isFirst = false;
  };
  watchOrder(signal, load);
  load();
}

/** @param {AbortSignal} signal @param {(reaction: import('../../wire.js').Reaction) => void} show */
async function followReactions(signal, show) {
  for (let after = 0; !signal.aborted; ) {
    // The wall already shows connection trouble, and a failed call would make it change its node.
    const isServed = visit.room?.link === 'live' && visit.state?.requests_closed !== undefined;
    const reply = isServed ? await rpc('Party/Reactions', { room: visit.code, after }).catch(() => null) : null;
    for (const reaction of reply?.reactions ?? []) {
      after = reaction.id;
      show(reaction);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_PAUSE_MS[reply ? 'usual' : 'failed']));
  }
}
