// The user's rating of a song, an album or an artist, as five stars.

import { batched, rpc } from '../../state/app.js';
import { h } from '../../ui/dom.js';
import { plural, t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { retryWhileShown } from './retry.js';

/** @import {Row} from '../../types.js' */

const STARS = 5;

const lookUp = batched((ids) => rpc('Ratings/List', { ids, limit: ids.length }));
/** Ratings are sent one after the other, so that the last one wins. @type {Promise<unknown>} */
let sending = Promise.resolve();

/**
 * The user's rating of a row, or 0 if there is none.
 * @param {Row} row
 */
async function ratingOf(row) {
  const { rows: ratings } = await lookUp(row.id);
  const exact = ratings.find((rated) => rated.row.id === row.id);
  if (exact) return exact.rating;

  // The node may answer with another encoding of a song. A request for this row alone shows whether it has done so.
  const mayBeSameSong = (/** @type {Row} */ other) =>
    !!row.album_id && other.album_id === row.album_id && other.number === row.number;
  if (!ratings.some((rated) => mayBeSameSong(rated.row))) return 0;
  const alone = await rpc('Ratings/List', { ids: [row.id] });
  return alone.rows[0]?.rating ?? 0;
}

/**
 * @param {Element} element
 * @param {number} rating
 */
function show(element, rating) {
  element.ariaValueNow = `${rating}`;
  element.ariaValueText = rating ? plural(rating, '{{count}} star', '{{count}} stars') : t('Not rated');
  for (const [index, star] of [...element.children].entries()) star.classList.toggle('lit', index < rating);
}

/**
 * Shows a rating in all of a row's stars on the page.
 * @param {Row} row
 * @param {number} rating
 */
function showEverywhere(row, rating) {
  for (const element of document.querySelectorAll(`.stars[data-id="${CSS.escape(row.id)}"]`)) show(element, rating);
}

/**
 * The stars of a row. A tap on the current rating removes it.
 * @param {Row} row
 */
export function stars(row) {
  const element = h('span', {
    className: 'stars',
    role: 'slider',
    tabIndex: 0,
    ariaLabel: t('Rating of {{title}}', { title: row.title }),
    ariaValueMin: '0',
    ariaValueMax: `${STARS}`,
  });

  // A new rating is shown at once, and the stored one is restored if saving fails.
  let edits = 0;
  const restore = async () => {
    const editsBefore = edits;
    const stored = await retryWhileShown(element, () => ratingOf(row));
    if (stored !== null && edits === editsBefore) showEverywhere(row, stored);
  };
  const rate = (/** @type {number} */ rating) => {
    edits += 1;
    const thisEdit = edits;
    showEverywhere(row, rating);
    sending = sending.then(async () => {
      const isSaved = await attempt(() => rpc('Ratings/Rate', { id: row.id, rating }));
      if (!isSaved && thisEdit === edits) restore();
    });
  };

  for (let rating = 1; rating <= STARS; rating += 1) {
    element.append(h('i', { onclick: () => rate(element.ariaValueNow === `${rating}` ? 0 : rating) }));
  }
  element.onkeydown = (event) => {
    const current = Number(element.ariaValueNow);
    const wanted = { ArrowRight: current + 1, ArrowLeft: current - 1, Home: 0, End: STARS }[event.key];
    if (wanted === undefined || event.altKey) return;
    event.preventDefault();
    if (wanted >= 0 && wanted <= STARS) rate(wanted);
  };

  element.dataset.id = row.id;
  show(element, 0);
  retryWhileShown(element, () => ratingOf(row)).then((rating) => {
    if (edits === 0) show(element, rating ?? 0);
  });
  return element;
}
