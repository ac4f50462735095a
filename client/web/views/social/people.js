// The accounts of this server, and one person's profile.

import { setQuery } from '../../state/address.js';
import { hasAccount, rpc } from '../../state/app.js';
import { avatar, chips, dotted, fill, h, heading, link, tint } from '../../ui/dom.js';
import { plural, t, tIn } from '../../ui/language.js';
import { VirtualList } from '../../ui/list.js';
import { empty, later } from '../../ui/states.js';
import { card } from '../library/rows.js';
import { isSelf, nameField, needsAccount, personActions, personRow, relation } from './person.js';

/** @import {Context} from '../../types.js' */
/** @import {PersonCard, PersonProfile} from '../../wire.js' */

const LONG_NAME_CHARS = 20;
/** The lists of a profile, and the title that each shows when it is empty. */
const LISTS = new Map([
  ['followers', t('No followers yet')],
  ['following', t('Not following anybody yet')],
  ['blocked', t('Nobody is blocked')],
]);

/** @param {Context} context */
export function friendsView(context) {
  if (!hasAccount()) return needsAccount();
  return context.id ? profileView(context) : directoryView(context);
}

/** @param {Context} context */
function directoryView({ signal, query }) {
  const found = h('div', '');
  let controller = new AbortController();
  signal.addEventListener('abort', () => controller.abort());

  const search = (/** @type {string} */ words) => {
    controller.abort();
    controller = new AbortController();
    setQuery({ q: words });

    const title = words ? t('Nobody has this name') : t('Nobody else has an account yet');
    const none = empty(
      'people',
      title,
      t('Your account page has links for new people.'),
      link('/account', 'button', t('Account')),
    );
    const list = later(() => peopleList({ words }, controller.signal, none));
    fill(found, list);
  };

  const words = query.get('q') ?? '';
  search(words);
  return h(
    'div',
    'view narrow',
    heading(t('Friends'), link('/people/me', 'button', t('Your profile'))),
    nameField(words, signal, search),
    found,
  );
}

/**
 * @param {{words?: string, list?: string, person?: string}} filter
 * @param {AbortSignal} signal
 * @param {HTMLElement} none Shown while the list is empty.
 * @param {() => unknown} [onChange]
 */
async function peopleList(filter, signal, none, onChange) {
  /** @type {VirtualList<PersonCard>} */
  const list = new VirtualList({
    signal,
    source: async (offset, limit) => {
      const { people, total } = await rpc('Social/People', { ...filter, offset, limit });
      none.hidden = total > 0;
      return { rows: people, total };
    },
    row: (person) => personRow(person, refresh),
  });
  const refresh = async () => {
    list.refresh();
    await onChange?.();
  };

  await list.start();
  list.element.id = 'accounts';
  return [list.element, none];
}

/** @param {Context} context */
async function profileView({ signal, id, query }) {
  const listName = query.get('show') ?? '';
  const path = `/people/${encodeURIComponent(id)}`;
  const head = h('div', 'hero profile');
  const body = h('div', '');

  const loadHead = async () => {
    const profile = await rpc('Social/Profile', { person: id === 'me' ? '' : id });
    const refresh = () => loadHead().then(showBody);
    tint(head, profile.person.name);
    fill(head, hero(profile, refresh));
    return profile;
  };
  const showBody = async (/** @type {PersonProfile} */ profile) => {
    // Only the user's own profile has a list of blocked people.
    const emptyTitle = (listName !== 'blocked' || isSelf(profile.person)) && LISTS.get(listName);
    if (!emptyTitle) return fill(body, playlists(profile));
    const isOwnFollowing = listName === 'following' && isSelf(profile.person);
    const title = isOwnFollowing ? tIn('self', 'Not following anybody yet') : emptyTitle;
    const none = empty('people', title, '', link('/people', 'button', t('Find people')));
    fill(body, await peopleList({ list: listName, person: profile.person.id }, signal, none, loadHead));
  };

  const profile = await loadHead().catch((failure) => {
    if (failure.code !== 'person_unknown') throw failure;
    return null;
  });
  if (!profile) {
    return empty(
      'people',
      t('There is no such account'),
      t('It may have been deleted.'),
      link('/people', 'button', t('Find people')),
    );
  }
  await showBody(profile);

  const tabs = {
    [path]: t('Playlists'),
    [`${path}?show=followers`]: t('Followers'),
    [`${path}?show=following`]: tIn('list', 'Following'),
    ...(isSelf(profile.person) && { [`${path}?show=blocked`]: tIn('list', 'Blocked') }),
  };
  return h('div', 'view', head, chips(tabs, listName ? `${path}?show=${listName}` : path), body);
}

/**
 * @param {PersonProfile} profile
 * @param {() => unknown} refresh
 */
function hero({ person, followers, following, playlists_total: lists }, refresh) {
  const counts = [
    plural(lists, '{{count}} public playlist', '{{count}} public playlists'),
    plural(followers, '{{count}} follower', '{{count}} followers'),
    plural(following, '{{count}} following', '{{count}} following'),
  ];
  return [
    avatar(person.name),
    h(
      'div',
      'text',
      h('p', 'eyebrow', dotted([t('Profile'), relation(person)])),
      h('h1', { dir: 'auto', className: person.name.length > LONG_NAME_CHARS ? 'long' : '' }, person.name),
      h('p', '', dotted(counts)),
      h(
        'div',
        'actions',
        isSelf(person) ? link('/people', 'button', t('Find people')) : personActions(person, refresh),
      ),
    ),
  ];
}

/** @param {PersonProfile} profile */
function playlists({ person, playlists: rows }) {
  if (rows.length > 0) return h('ul', 'cards', rows.map(card));
  const hint = isSelf(person) ? t('Edit a playlist and make it public to show it here.') : '';
  return empty('library', t('No public playlists'), hint);
}
