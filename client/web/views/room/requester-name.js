// Who has added a song, as the queue and the wall show it.

import { tIn } from '../../ui/language.js';

/** The node's picks are added under these reserved names. */
const PICKERS = new Map([
  ['radio', tIn('requester', 'radio')],
  ['autoplay', tIn('requester', 'autoplay')],
]);

/** @param {string} name */
export const requesterName = (name) => PICKERS.get(name) ?? name;
