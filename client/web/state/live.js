// The title of live sound and its problems, as the page shows them.

import { t } from '../ui/language.js';
import { changed, events, player, rpc } from './app.js';
import { visit } from './visit.js';

const ASK_EVERY_MS = 2_000;
/** How long a failure is shown. */
const FAILURE_NS = 30e9;
const UNKNOWN = { key: '', title: '', problem: '' };

let known = UNKNOWN;
let askAtMs = 0;

const currentKey = () => (visit.live ? `${visit.code} ${visit.live.stream}` : '');
const details = () => (known.key === currentKey() && visit.isPlaying ? known : UNKNOWN);

// A page that plays gets the title with the sound. Any other page asks for it, and also learns why there is no sound.
events.addEventListener('tick', async () => {
  const { live, code } = visit;
  if (!live || live.hold) return;

  const key = currentKey();
  const title = player.liveTitle;
  if (title !== undefined) known = { key, title, problem: '' };
  if (title !== undefined || performance.now() < askAtMs) return;

  askAtMs = Infinity;
  // Without an answer, the name replaces the title. Connection trouble is shown elsewhere.
  const reply = await rpc('Live/Show', { room: code }).catch(() => null);
  askAtMs = performance.now() + ASK_EVERY_MS;
  if (reply?.stream !== live.stream || player.liveTitle !== undefined) return;
  known = { key, title: reply.title, problem: reply.problem };
  changed();
});

/**
 * The live sound as a row, if it replaces the current song.
 * @returns {import('../types.js').Row | null}
 */
export function liveRow() {
  if (!visit.live) return null;
  const { name } = visit.live;
  const title = details().title || name;
  return { type: 'live', id: '', title, artist: title === name ? '' : name, album: name };
}

/** Why live sound is silent, or has just ended by itself. Empty if nothing is known to be wrong. */
export function liveProblem() {
  const { problem } = details();
  if (visit.live) return problem && t('{{label}}: {{text}}', { label: visit.live.name, text: problem });
  const failure = visit.state?.live_failure;
  const isRecent = failure && (player.nowNs() ?? Infinity) - failure.at_ns < FAILURE_NS;
  return isRecent ? t('{{name}} has ended: {{problem}}', { name: failure.name, problem: failure.problem }) : '';
}
