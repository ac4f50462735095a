// State that lasts as long as the page: the connection, the player, and the events that make views redraw.

import { recall } from '../kept.js';
import { Nodes } from '../net/nodes.js';
import { clockResolutionNs } from '../net/probes.js';
import { randomHex } from '../net/random.js';
import { Clock } from '../sound/clock.js';
import { Player } from '../sound/player.js';

/** @import {Exact, Method, Reply, Request} from '../calls.js' */

/** The position advances without events. A hidden page only updates the lock screen. */
const TICK_MS = { visible: 500, hidden: 3_000 };
const BATCH_MS = 30;
const BATCH_IDS_MAX = 200;

export const nodes = new Nodes();
export const clock = new Clock(clockResolutionNs());
export const player = new Player(clock, nodes);
/** `tick` fires after each change and periodically; `draw` follows it while the page is visible. */
export const events = new EventTarget();
/** `isOn` is set while the page has downloads and no node answers. */
export const offline = { isOn: false };
/** Lets downloads take over calls, once their modules are loaded. @type {import('../types.js').Hooks} */
export const hooks = {};

export const isGuest = () => nodes.person?.kind === 'guest';
export const hasAccount = () => !!nodes.person && !isGuest();
export const isAdmitted = () => !!nodes.person || !nodes.needsLogin;
export const userName = () => nodes.person?.name ?? (recall('name') || 'Listener');

let timer = 0;

function tick() {
  timer = setTimeout(tick, TICK_MS[document.visibilityState]);
  events.dispatchEvent(new Event('tick'));
  if (!document.hidden) events.dispatchEvent(new Event('draw'));
}

/** Redraws in a later task, so that the sound of a change is rendered first. */
export function changed() {
  clearTimeout(timer);
  timer = setTimeout(tick);
}
document.addEventListener('visibilitychange', changed);

/**
 * Calls `draw` now and after each change.
 * @param {AbortSignal | undefined} signal
 * @param {() => void} draw
 */
export function watch(signal, draw) {
  events.addEventListener('draw', draw, { signal });
  draw();
}

/** Returns a function that says whether its argument differs from that of the previous call. */
export function changes() {
  let last = '';
  return (/** @type {unknown} */ value) => {
    const before = last;
    last = JSON.stringify(value);
    return before !== last;
  };
}

/**
 * Calls a JSON service. Its retries are applied once.
 * @template {Method} Name
 * @template {Request<Name>} Given
 * @param {Name} method
 * @param {Exact<Given, Request<Name>>} [request]
 * @returns {Promise<Reply<Name>>}
 */
export function rpc(method, request) {
  // A method without these two fields ignores them.
  /** @type {Request<'Order/Edit'>} */
  const common = { user: nodes.person ? '' : userName(), request: randomHex(16) };
  const message = { ...common, ...request };
  const send = () => nodes.post(/** @type {never} */ (`/web/api/${method}`), /** @type {never} */ (message));
  return /** @type {Promise<never>} */ (hooks.rpc?.(method, message, send) ?? send());
}

/**
 * Joins the lookups of a short period into one request, and sends one request at a time.
 * @template Answer
 * @param {(ids: string[]) => Promise<Answer>} ask
 * @returns {(id: string) => Promise<Answer>}
 */
export function batched(ask) {
  /** @type {{ids: string[], answer: Promise<Answer>} | null} */
  let batch = null;
  /** @type {Promise<Answer> | null} */
  let previous = null;

  return (id) => {
    if (!batch || batch.ids.length >= BATCH_IDS_MAX) {
      /** @type {string[]} */
      const ids = [];
      const delay = new Promise((resolve) => setTimeout(resolve, BATCH_MS));
      const answer = Promise.allSettled([previous, delay]).then(() => {
        if (batch?.ids === ids) batch = null;
        return ask(ids);
      });
      batch = { ids, answer };
      previous = answer;
    }

    batch.ids.push(id);
    return batch.answer;
  };
}
