// Records the plays of downloads. A batch is numbered and stored before it is sent, and repeated until a node confirms
// it.

import { randomHex } from '../net/random.js';
import { rpc } from '../state/app.js';
import { result, transact } from './store.js';

/** @typedef {{id: string, at_unix: number, heard_ms: number}} Play */
/** @typedef {{serial: string, openIn: string, play: Play}} Heard `openIn` names the page that may still extend it. */
/** @typedef {{batch: {sender: string, number: number, plays: Play[]}, waiting: Heard[]}} Ledger */

const BATCH_PLAYS_MAX = 100;
const WAITING_MAX = 20_000;
/** The name of a lock that this page holds from its first play on. */
const PAGE = `jam.page.${randomHex(8)}`;
/** @type {Promise<unknown> | null} */
let locked = null;

/**
 * Changes the stored ledger, and resolves with its current batch.
 * @param {(ledger: Ledger) => void} change
 */
const edit = (change) =>
  transact(async ({ plays }) => {
    const first = { batch: { sender: randomHex(16), number: 0, plays: [] }, waiting: [] };
    /** @type {Ledger} */
    const ledger = (await result(plays.get('ledger'))) ?? first;
    change(ledger);
    plays.put(ledger, 'ledger');
    return ledger.batch;
  });

/**
 * Adds a play, or updates it.
 * @param {string} serial
 * @param {Play} play
 * @param {boolean} isOpen
 */
export async function notePlay(serial, play, isOpen) {
  // The inner promise never settles, so the page holds the lock until it closes.
  locked ??= new Promise((resolve) => navigator.locks.request(PAGE, () => new Promise(() => resolve(null))));
  await locked;

  await edit((ledger) => {
    const others = ledger.waiting.filter((heard) => heard.serial !== serial);
    ledger.waiting = [...others, { serial, play, openIn: isOpen ? PAGE : '' }].slice(-WAITING_MAX);
  });
}

/** Sends the plays that no open page can still extend. Rejects with a failure. */
export async function sendPlays() {
  let confirmed = 0;
  for (;;) {
    const locks = await navigator.locks.query();
    const pages = new Set(locks.held?.map((lock) => lock.name));
    const batch = await edit((ledger) => {
      // An unconfirmed batch is sent again as it is.
      if (ledger.batch.plays.length > 0 && ledger.batch.number !== confirmed) return;

      const ready = ledger.waiting.filter((heard) => !pages.has(heard.openIn)).slice(0, BATCH_PLAYS_MAX);
      ledger.waiting = ledger.waiting.filter((heard) => !ready.includes(heard));
      ledger.batch.plays = ready.map((heard) => heard.play);
      if (ready.length > 0) ledger.batch.number += 1;
    });
    if (batch.plays.length === 0) return;

    await rpc('Offline/Record', batch);
    confirmed = batch.number;
  }
}
