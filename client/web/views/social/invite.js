// Inviting accounts to a jam or a playlist. The invitation arrives in their inbox.

import { go } from '../../state/address.js';
import { events, hasAccount, rpc, userName } from '../../state/app.js';
import { confirm, dialog } from '../../ui/dialogs.js';
import { avatar, button, h, iconButton, lines } from '../../ui/dom.js';
import { select } from '../../ui/forms.js';
import { t, tIn } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { nameField, relation } from './person.js';

/**
 * @typedef {object} Offer
 * @property {string} target A room's code or a playlist's id.
 * @property {Record<string, string>} roles Labels by role.
 * @property {string} role The role that is selected at first.
 * @property {Map<string, string>} [members] The people who need no invitation, by id, with the label of their role.
 */

const SHOWN_MAX = 50;

/**
 * The button for the room's invite dialog.
 * @param {string} target
 * @param {Record<string, string>} roles
 * @param {() => void} close Closes that dialog.
 */
export function inviteToJam(target, roles, close) {
  if (!hasAccount()) return null;
  const open = () => {
    close();
    openPicker({ target, roles, role: 'guest' });
  };
  return button(t('Invite friends on this server'), open, { id: 'invite-friends', glyph: 'people' });
}

/**
 * The button for a playlist's banner, or null if the user has no role to offer.
 * @param {import('../../wire.js').Playlist} playlist
 */
export function inviteToPlaylist({ row, role, visibility, owner, editors, smart }) {
  const roles = {
    ...(visibility !== 'private' && { follower: t('Follower') }),
    ...(role === 'owner' && !smart && { editor: t('Editor') }),
  };
  const [firstRole] = Object.keys(roles);
  if (!hasAccount() || row.id === 'likes' || !firstRole) return null;

  const members = new Map(editors.map(({ id }) => [id, t('Editor')]));
  members.set(owner.id, tIn('playlist', 'Owner'));
  const open = () => openPicker({ target: row.id, roles, role: firstRole, members });
  return iconButton('people', t('Invite friends'), open, { id: 'invite-to-playlist' });
}

/**
 * Gives up the role of an editor.
 * @param {import('../../types.js').Row} playlist
 */
export async function stopEditing({ id, title }) {
  const about = t('Only its owner can make you an editor again.');
  if (!(await confirm(t('Stop editing {{playlist}}?', { playlist: title }), about, t('Stop editing')))) return;

  await rpc('Playlists/Change', { playlist: id, remove_editors: [userName()] });
  events.dispatchEvent(new Event('playlists'));
  go('/library/playlists', { replace: true });
}

/** @param {Offer} offer */
function openPicker({ target, roles, role, members }) {
  const roleSelect = select(roles, role, { id: 'invited-as' });
  let words = '';
  let refresh = async () => {};

  const row = (/** @type {import('../../wire.js').PersonCard} */ person) => {
    const { id, name, invited } = person;
    const send = () =>
      rpc('Social/Invite', { person: id, target, role: roleSelect.value, withdraw: invited }).then(refresh);
    const verb = invited ? t('Withdraw') : t('Invite');
    const ariaLabel = invited ? t('Withdraw {{name}}', { name }) : t('Invite {{name}}', { name });
    const properties = { id: `invite-${id}`, className: invited ? '' : 'primary', ariaLabel };
    return h(
      'li',
      'row',
      avatar(name),
      lines(name, members?.get(id) ?? (invited ? t('Invited') : relation(person))),
      !members?.has(id) && button(verb, () => attempt(send), properties),
    );
  };

  const list = later(async (reload) => {
    refresh = reload;
    const { people, total } = await rpc('Social/People', { words, target, limit: SHOWN_MAX });
    if (total === 0) return h('p', 'quiet', words ? t('Nobody has this name.') : t('Nobody else has an account yet.'));
    return [
      h('ul', { id: 'invitees' }, people.map(row)),
      total > SHOWN_MAX && h('p', 'quiet', t('Type a name to find others.')),
    ];
  });

  dialog(t('Invite friends'), ({ signal }) => [
    nameField('', signal, (typed) => {
      words = typed;
      refresh();
    }),
    h('label', 'field', t('Invite as'), roleSelect),
    list,
  ]);
}
