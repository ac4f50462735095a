// What an artist's page shows besides their music: a picture, genres, followers and a biography.

import { isGuest, rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { cover } from '../../ui/cover.js';
import { button, dotted, h, link, section } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { pathOf } from './rows.js';

/** A longer biography shows its start first. */
const SHOWN_CHARS = 400;

/**
 * Completes the banner, and resolves with the biography. A source may be slow, so the page waits only briefly.
 * @param {import('../../types.js').Row} artist
 * @param {HTMLElement} banner
 */
export async function showProfile(artist, banner) {
  const profile = await rpc('Sources/Artist', { id: artist.id, room: isGuest() ? visit.code : '' }).catch(() => null);
  // The music is there without it, also offline.
  if (!profile) return null;
  const { picture, biography, genres, followers } = profile;
  if (picture) banner.querySelector('.cover')?.replaceWith(cover({ ...artist, cover: picture }, banner));
  const facts = [
    ...genres.map(({ id, name }) => link(pathOf({ type: 'genre', id }), 'strong', name)),
    followers > 0 && `${counted(followers, 'follower')} here`,
  ];
  if (facts.some(Boolean)) banner.querySelector('.actions')?.before(h('p', { id: 'artist-facts' }, dotted(facts)));
  return biography && about(biography);
}

/** @param {string} biography */
function about(biography) {
  const letters = [...biography];
  const isLong = letters.length > SHOWN_CHARS;
  const start = `${letters
    .slice(0, SHOWN_CHARS)
    .join('')
    .replace(/\s+\S{0,30}$/, '')}…`;
  const text = h('p', { id: 'biography', className: 'prose', dir: 'auto', tabIndex: -1 }, isLong ? start : biography);
  const more = button(
    'Read more',
    () => {
      text.textContent = biography;
      text.focus({ preventScroll: true });
      more.remove();
    },
    { className: 'plain small' },
  );
  return section('About', isLong && more, text);
}
