// The playback that the player shows and controls: the room's, or this device's own (local/deck.js).

import { asRow } from './catalog.js';
import { control, cycleRepeat, seek, toggle } from './commands.js';
import { liveRow } from './live.js';
import { visit } from './visit.js';

/** @import {Deck} from '../types.js' */

/** @type {Deck} */
const room = {
  rate: 1,
  get song() {
    const { entry } = visit.playing;
    return entry && asRow(entry);
  },
  get live() {
    return liveRow();
  },
  get key() {
    return visit.hasSound ? `${visit.code} ${visit.playing.id}` : '';
  },
  get isPlaying() {
    return visit.isPlaying;
  },
  get isShared() {
    return visit.isParty;
  },
  get positionMs() {
    return visit.playing.forbids('seek') ? 0 : visit.positionMs;
  },
  get repeat() {
    return visit.state?.repeat ?? 'off';
  },
  get list() {
    return visit.state?.list ?? null;
  },
  may(right) {
    if (right === 'skip') return visit.maySkip;
    if (right === 'seek' && visit.playing.forbids('seek')) return false;
    return visit.may(right);
  },
  forbids: (ability) => visit.playing.forbids(ability),
  skip: () => control('skip'),
  back: () => control('back'),
  shuffle: async () => (await import('./queue.js')).shuffle(),
  toggle,
  seek,
  cycleRepeat,
};

/** `local` is set while the local deck has a song. @type {{local: Deck | null}} */
export const decks = { local: null };

export const deck = () => decks.local ?? room;

/** The path of the queue's view. It is empty if there is no queue. */
export const queuePath = () => (decks.local ? '/j/here' : visit.code && `/j/${visit.code}`);
