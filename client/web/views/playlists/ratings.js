// The user's rating of a song, an album or an artist, as five stars.

import { batched, rpc } from '../../state/app.js';
import { h } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { attempt } from '../../ui/overlays.js';

/** @import {Row} from '../../types.js' */

const STARS = 5;

const lookUp = batched((ids) =>
  rpc('Ratings/List', { ids, limit: ids.length }).then(
    ({ rows }) => rows,
    () => [],
  ),
);
/** Ratings are sent one after the other, so that the last one wins. @type {Promise<unknown>} */
let sending = Promise.resolve();

/** The node may name another encoding of a song. @param {Row} row */
async function ratingOf(row) {
  const found = await lookUp(row.id);
  const isEncoding = (/** @type {Row} */ other) =>
    !!row.album_id && other.album_id === row.album_id && other.number === row.number;
  const own = found.find((it) => it.row.id === row.id);
  if (own || !found.some((it) => isEncoding(it.row))) return own?.rating ?? 0;
  const alone = await rpc('Ratings/List', { ids: [row.id] }).catch(() => null);
  return alone?.rows[0]?.rating ?? 0;
}

/** @param {Element} element @param {number} rating */
function show(element, rating) {
  [element.ariaValueNow, element.ariaValueText] = [`${rating}`, rating ? counted(rating, 'star') : 'Not rated'];
  for (const [at, star] of [...element.children].entries()) star.classList.toggle('lit', at < rating);
}

/** A tap on the present rating removes it. @param {Row} row */
export function stars(row) {
  const element = h('span', {
    className: 'stars',
    role: 'slider',
    tabIndex: 0,
    ariaLabel: `Rating of ${row.title}`,
    ariaValueMin: '0',
    ariaValueMax: `${STARS}`,
  });
  let isTouched = false;
  const showAll = (/** @type {number} */ rating) => {
    for (const other of document.querySelectorAll(`.stars[data-id="${CSS.escape(row.id)}"]`)) show(other, rating);
  };
  const rate = (/** @type {number} */ rating) => {
    isTouched = true;
    showAll(rating);
    sending = sending.then(
      async () => (await attempt(() => rpc('Ratings/Rate', { id: row.id, rating }))) || showAll(await ratingOf(row)),
    );
  };
  for (let rating = 1; rating <= STARS; rating += 1)
    element.append(h('i', { onclick: () => rate(element.ariaValueNow === `${rating}` ? 0 : rating) }));
  element.onkeydown = (event) => {
    const now = Number(element.ariaValueNow);
    const wanted = { ArrowRight: now + 1, ArrowLeft: now - 1, Home: 0, End: STARS }[event.key];
    if (wanted === undefined || event.altKey) return;
    event.preventDefault();
    if (wanted >= 0 && wanted <= STARS) rate(wanted);
  };
  element.dataset.id = row.id;
  show(element, 0);
  ratingOf(row).then((rating) => isTouched || show(element, rating));
  return element;
}
