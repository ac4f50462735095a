// Who has added a song, as the queue and the wall show it.

import { tIn } from '../../ui/language.js';

/** The node adds entries under these reserved names. */
const PICKERS = new Map([
  ['radio', tIn('requester', 'radio')],
  ['autoplay', tIn('requester', 'autoplay')],
  ['the schedule', tIn('requester', 'the schedule')],
  ['announcement', tIn('requester', 'announcement')],
]);

/** @param {string} name */
export const requesterName = (name) => PICKERS.get(name) ?? name;
