// Repeats a request for as long as the node is preparing its song, and shows the progress.

import { randomHex } from '../net/random.js';
import { number, t } from '../ui/language.js';
import { toast } from '../ui/overlays.js';
import { rpc } from './app.js';
import { visit } from './visit.js';

/** @import {Reply, Request} from '../calls.js' */

/** This shows every fourth answer. A toast lasts 4 s, and a screen reader reads each one aloud. */
const SHOW_EVERY_MS = 1_900;

/** The id of the last request that plays a song at once. */
let latestChoice = '';

/**
 * Works like `rpc`. It gives up when the user leaves the room, or chooses another song to play instead of this one.
 * The reply has `preparing` if the song has begun before its copy was made.
 * @template {'Library/Queue' | 'Order/Edit'} Name
 * @param {Name} method
 * @param {Request<Name>} asked
 * @param {boolean} playsNow
 * @returns {Promise<Reply<Name>>}
 */
export async function rpcWhenPrepared(method, asked, playsNow) {
  const request = randomHex(16);
  const message = /** @type {never} */ ({ ...asked, request, report_progress: true });
  const room = visit.code;
  let shownMs = -Infinity;
  let dismiss = () => {};
  /** @type {import('../wire.js').Preparation | undefined} */
  let begun;
  if (playsNow) latestChoice = request;

  try {
    for (;;) {
      const reply = await rpc(method, message);
      if (!reply.preparing) return begun ? { ...reply, preparing: begun } : reply;

      const { title, percent, has_begun: hasBegun } = reply.preparing;
      // The song that was chosen plays, and the room says so if its copy fails.
      if (hasBegun && playsNow) return reply;
      if (hasBegun) {
        begun = reply.preparing;
        continue;
      }

      if (room !== visit.code) throw new Error(leftText(title));
      if (playsNow && latestChoice !== request) throw new Error(replacedText(title));

      if (performance.now() - shownMs < SHOW_EVERY_MS) continue;
      shownMs = performance.now();
      dismiss = toast(progressText(title, percent));
    }
  } finally {
    dismiss();
  }
}

/** @param {string} title */
const leftText = (title) =>
  title
    ? t('You have left the party, so {{title}} was not queued.', { title })
    : t('You have left the party, so the song was not queued.');

/** @param {string} title */
const replacedText = (title) =>
  title
    ? t('You chose another song, so {{title}} was not queued.', { title })
    : t('You chose another song, so the song was not queued.');

/**
 * @param {string} title
 * @param {number} percent
 */
function progressText(title, percent) {
  const values = { title, percent: number(percent / 100, { style: 'percent' }) };
  return title ? t('Preparing {{title}}: {{percent}}', values) : t('Preparing the song: {{percent}}', values);
}
