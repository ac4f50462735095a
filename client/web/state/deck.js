// What the player shows and controls: the room, or what this device plays by itself (local/deck.js).

import { asRow } from './catalog.js';
import { control, cycleRepeat, seek, toggle } from './commands.js';
import { liveRow } from './live.js';
import { visit } from './visit.js';

/** @import {Deck} from '../types.js' */

/** @type {Deck} */
const room = {
  rate: 1,
  get song() {
    return visit.current && !visit.live ? asRow(visit.current) : null;
  },
  get live() {
    return liveRow();
  },
  get key() {
    return visit.hasSound ? `${visit.code} ${visit.live?.stream ?? visit.current?.entry}` : '';
  },
  get isPlaying() {
    return visit.isPlaying;
  },
  get isShared() {
    return visit.isJam;
  },
  get positionMs() {
    return visit.live ? 0 : visit.positionMs;
  },
  get repeat() {
    return visit.state?.repeat ?? 'off';
  },
  get list() {
    return visit.state?.list ?? null;
  },
  may: (right) =>
    visit.live ? right !== 'seek' && visit.may(right) : visit.may(right, right === 'skip' ? visit.current : null),
  skip: () => control('skip'),
  back: () => control('back'),
  shuffle: async () => (await import('./queue.js')).shuffle(),
  toggle,
  seek,
  cycleRepeat,
};

/** `local` is set while it has a song. @type {{local: Deck | null}} */
export const decks = { local: null };

export const deck = () => decks.local ?? room;

/** Empty if there is no queue. */
export const queuePath = () => (decks.local ? '/j/here' : visit.code && `/j/${visit.code}`);
