// Playing episodes, and saving where the user stopped.

import { PositionSaver } from '../net/positions.js';
import { add, mayAdd } from './adding.js';
import { events, nodes, rpc, userName } from './app.js';
import { seek, toggle } from './commands.js';
import { currentEpisode } from './current.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

/** @import {Episode} from '../types.js' */

/** @param {Episode} episode */
export const isCurrent = ({ song }) => currentEpisode().value?.song.id === song.id;

/** The last call wins, so they go one at a time. @type {Promise<unknown>} */
let saving = Promise.resolve();

/** Fires `positions` on the app's events. @param {string} id @param {{position_ms?: number, clear?: boolean}} change */
export function setPosition(id, change) {
  const saved = saving.then(() => rpc('Podcasts/SetPosition', { id, ...change }));
  saving = saved.then(
    () => events.dispatchEvent(new Event('positions')),
    () => {},
  );
  return saved;
}

/**
 * Call it inside a tap. Alone it plays now, and a book goes on with its next part. In a jam it joins the queue.
 * @param {Episode} episode
 * @param {number} [fromMs] Without it, the episode resumes.
 */
export async function playEpisode(episode, fromMs) {
  const { song, book } = episode;
  sound.listenIfAlone();
  if (isCurrent(episode)) {
    if (fromMs !== undefined && !(await seek(fromMs))) return;
    if (!visit.isPlaying && visit.may('pause')) await toggle();
    return;
  }
  if (fromMs !== undefined) await setPosition(song.id, { position_ms: fromMs });
  if (visit.isJam || !mayAdd('now')) await add(song);
  else if (book && song.album_id) await add({ ...song, id: song.album_id }, { when: 'now', first: song.id });
  else await add(song, { when: 'now' });
}

export function startSavingPositions() {
  // If a save fails, the previous one stands until the next.
  const saver = new PositionSaver(({ track, positionMs }) =>
    setPosition(`track-${track}`, { position_ms: positionMs }).catch(() => {}),
  );
  events.addEventListener('tick', () => {
    const [{ current }, positionMs] = [visit, Math.round(visit.positionMs)];
    // Between two entries the position reads 0.
    const isAudible = sound.state === 'playing' && !sound.isMuted && !visit.isWall && positionMs > 0;
    const heard = current && isAudible && currentEpisode().value ? { track: current.track, positionMs } : null;
    saver.observe(performance.now(), heard);
  });
  addEventListener('pagehide', () => saver.flush(saveWhileClosing));
}

/** @param {import('../net/positions.js').Position} position */
function saveWhileClosing({ track, positionMs }) {
  const user = nodes.person ? '' : userName();
  nodes.postOnExit('/web/api/Podcasts/SetPosition', { id: `track-${track}`, position_ms: positionMs, user });
}
