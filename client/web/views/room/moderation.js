// Removing or banning a person, together with their requests. Menus in the queue and in the party panel lead here.

import { nodes } from '../../state/app.js';
import { requestsOf } from '../../state/attendance.js';
import { connectedRoom } from '../../state/commands.js';
import { editOrder, showOrder } from '../../state/order.js';
import { visit } from '../../state/visit.js';
import { dialog } from '../../ui/dialogs.js';
import { button, h } from '../../ui/dom.js';
import { form } from '../../ui/form.js';
import { setting } from '../../ui/forms.js';
import { parts, plural, t, tIn } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { lazy } from '../lazy.js';

/** @import {Person} from '../../api.js' */
/** @import {Waiting} from '../../state/order.js' */
/** @import {MenuItem} from '../../ui/dialogs.js' */

/** The most rows that one response can have. */
const PAGE_ROWS = 500;

/** All requests that wait. It is empty if no node lists them. */
export async function waitingRequests() {
  const first = await showOrder();
  if (!first.isWhole) return [];

  const rows = [...first.rows];
  for (let offset = rows.length; offset < first.requests; offset += PAGE_ROWS) {
    const page = await showOrder(offset, Math.min(PAGE_ROWS, first.requests - offset));
    rows.push(...page.rows);
  }
  return rows.filter(({ section, announcement }) => section === 'request' && !announcement);
}

/**
 * The fields by which a command names a person.
 * @param {Person} person
 */
export const naming = ({ id, name }) => (id ? { id } : { name });

/**
 * Whether the user may remove a person from the room.
 * @param {Person} person
 * @param {string} role
 */
export function mayModerate(person, role) {
  if (visit.room?.isYou(person)) return false;
  return visit.may('manage') || (visit.may('kick') && ['guest', 'listener'].includes(role));
}

/**
 * @param {Person} person
 * @param {string} role
 * @returns {MenuItem}
 */
export function moderationItem(person, role) {
  const { name } = person;
  const label = visit.may('manage')
    ? t('Remove or ban {{name}}', { name })
    : t('Remove {{name}} from the party', { name });
  return mayModerate(person, role) && { glyph: 'leave', label, run: () => askToModerate(person) };
}

/**
 * The item for the person who has requested a song.
 * @param {Waiting} request
 */
export function requesterItem({ by, by_id: id, section, announcement }) {
  // Where people log in, a request without an id is that of a person who was deleted.
  if (section !== 'request' || announcement || (!id && nodes.needsLogin)) return null;

  const person = { id: id || null, name: by };
  // A large room does not list all members here. The node checks the role anyway.
  const member = visit.state?.members.find((other) => other.person.id === person.id && other.person.name === by);
  return moderationItem(person, member?.role ?? 'guest');
}

/**
 * Removes all that a person has waiting. Resolves with the number of songs.
 * @param {Person} person
 */
export async function removeRequests(person) {
  const last = requestsOf(person, await waitingRequests()).at(-1);
  if (!last) return 0;

  const reply = await editOrder('remove_requests', last.row);
  return reply.count;
}

/** @param {Person} person */
async function askToModerate(person) {
  const [requests, { members }] = await Promise.all([
    waitingRequests(),
    nodes.post('/web/members', { room: visit.code }),
  ]);
  const count = requestsOf(person, requests).length;
  const isMember = members.some((other) => other.person.id === person.id && other.person.name === person.name);
  const mayBan = visit.may('manage');

  const box = h('input', { type: 'checkbox', role: 'switch', id: 'with-requests', checked: true });
  const requestsLabel =
    count === 1
      ? t('Also remove their request')
      : plural(count, 'Also remove their {{count}} request', 'Also remove their {{count}} requests');
  const aboutRemove = parts('{{button}} lets them come back with a valid link.', {
    button: h('b', '', tIn('person', 'Remove')),
  });
  const aboutBan = parts(
    '{{button}} keeps them out. It ends the link that they came by and every guest link, and you get a new one.',
    { button: h('b', '', t('Ban')) },
  );

  dialog(tIn('person', 'Remove {{name}}?', { name: person.name }), ({ close }) => {
    /**
     * @param {unknown} _values
     * @param {string} submitter
     */
    const apply = async (_values, submitter) => {
      const change = submitter === 'ban' ? 'ban' : 'kick';
      // Somebody who has left already may still have requests.
      const isNeeded = isMember || change === 'ban';
      const applied = isNeeded ? await connectedRoom().send({ kind: 'member', ...naming(person), change }) : null;
      close();
      await attempt(() => finish(person, { change, withRequests: box.checked, closedLink: applied?.closed_link }));
    };

    return form(
      apply,
      h('p', 'quiet', aboutRemove),
      mayBan && h('p', 'quiet', aboutBan),
      count > 0 && h('div', 'group', setting(requestsLabel, box)),
      h(
        'div',
        'actions end',
        button(t('Cancel'), close, { id: 'cancel' }),
        // Enter chooses the first of these, so that is the milder one.
        h('button', { id: 'kick', className: 'primary' }, tIn('person', 'Remove')),
        mayBan && h('button', { id: 'ban', className: 'danger' }, t('Ban')),
      ),
    );
  });
}

/**
 * Removes the requests only once the person is out, so that they can add no more. Then it reports the outcome.
 * @param {Person} person
 * @param {{change: 'ban' | 'kick', withRequests: boolean, closedLink?: import('../../api.js').ClosedLink}} outcome
 */
async function finish(person, { change, withRequests, closedLink }) {
  const { name } = person;
  const title = change === 'ban' ? t('{{name}} is banned', { name }) : t('{{name}} was removed', { name });
  if (change === 'ban') (await lazy.invite()).showAfterBan(title, closedLink);

  const count = withRequests ? await removeRequests(person) : 0;
  if (count > 0) toast(outcomeWithRequests(change, name, count));
  else if (change === 'kick') toast(title);
}

/**
 * @param {'ban' | 'kick'} change
 * @param {string} name
 * @param {number} count
 */
function outcomeWithRequests(change, name, count) {
  if (change === 'ban') {
    return plural(
      count,
      '{{name}} is banned, and {{count}} request was taken out of the queue',
      '{{name}} is banned, and {{count}} requests were taken out of the queue',
      { name },
    );
  }
  return plural(
    count,
    '{{name}} was removed, and {{count}} request was taken out of the queue',
    '{{name}} was removed, and {{count}} requests were taken out of the queue',
    { name },
  );
}
