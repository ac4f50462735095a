// The sentences of inbox items.

import { locale, plural, t } from '../../ui/language.js';

/** @import {InboxItem, Link} from '../../wire.js' */

const NAMES_MAX = 3;
/** Stands for the names in a sentence, until that is split around them. */
const SLOT = '\0';
/** Keyed by the role that is offered. @type {Record<string, string>} */
const INVITED = {
  listener: t('{{name}} invited you to listen at a party', { name: SLOT }),
  guest: t('{{name}} invited you to a party', { name: SLOT }),
  dj: t('{{name}} invited you to DJ at a party', { name: SLOT }),
  editor: t('{{name}} invited you to edit a playlist', { name: SLOT }),
  follower: t('{{name}} invited you to follow a playlist', { name: SLOT }),
};

/**
 * An item's sentence, in parts. Its people or artists are kept apart from the text, so that they can become links.
 * @param {InboxItem} item
 */
export function sentence(item) {
  const [before, after] = textOf(item).split(SLOT);
  return [before, ...senders(item), after];
}

/** @param {InboxItem} item */
function textOf(item) {
  if (item.kind === 'arrivals') {
    return plural(item.added, '{{count}} new song by {{artists}}', '{{count}} new songs by {{artists}}', {
      artists: SLOT,
    });
  }
  if (item.kind === 'edits') return edits(item);
  if (item.kind === 'editor') return t('{{name}} made you an editor', { name: SLOT });
  return INVITED[item.role] ?? SLOT;
}

/** @param {InboxItem} item */
function edits({ from_total: people, added, removed, moved, renamed }) {
  const facts = [
    plural(people, '{{names}} edited a playlist', '{{names}} edited a playlist', { names: SLOT }),
    added > 0 && plural(added, '{{count}} song added', '{{count}} songs added'),
    removed > 0 && plural(removed, '{{count}} song removed', '{{count}} songs removed'),
    moved > 0 && plural(moved, '{{count}} song moved', '{{count}} songs moved'),
    renamed && t('renamed'),
  ];
  return facts.filter(Boolean).join(' · ');
}

/**
 * The people or artists with the separators between them, as in `A, B, C, and 2 others`.
 * @param {InboxItem} item
 */
function senders({ from, from_total: total }) {
  /** @type {(Link | string)[]} */
  const named = from.slice(0, NAMES_MAX);
  if (total > NAMES_MAX) named.push(plural(total - NAMES_MAX, '{{count}} other', '{{count}} others'));

  // `Intl` lists only strings, so it gets the indexes.
  const pieces = new Intl.ListFormat(locale).formatToParts(Object.keys(named));
  return pieces.map(({ type, value }) => (type === 'element' ? named[Number(value)] : value));
}
