// For operators: the overview, the library's scans, and the people.

import { reload } from '../../state/address.js';
import { changed, nodes, rpc } from '../../state/app.js';
import { avatar, button, chips, fill, h, heading, iconButton, lines, link, section } from '../../ui/dom.js';
import { capital, counted, dateTime } from '../../ui/format.js';
import { ask, field, setting, toggle } from '../../ui/forms.js';
import { attempt, confirm, dialog, menu, toast } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';
import { loadStyles } from '../../ui/styles.js';
import { figures } from '../plays/stats.js';
import { addFolder } from '../server/add-folder.js';
import { showHiddenSongs } from '../server/hidden-songs.js';
import { overview } from '../server/overview.js';
import { health, polled } from '../server/parts.js';
import { forgetSource, operatorItem } from '../server/removals.js';
import { accountLink } from './account.js';
import { editRegions, regionRules } from './regions.js';

/** @import {Account} from '../../types.js' */
/** @import {Reply, Request} from '../../calls.js' */
/** @import {SourceStatus} from '../../wire.js' */

const POLL_MS = 2_000;
const PEOPLE_SHOWN = 100;

/** @param {import('../../types.js').Context} context */
export async function serverView({ signal, id }) {
  if (nodes.person?.kind !== 'operator') {
    return empty(
      'server',
      'This page is for operators',
      'Log in with an operator’s account.',
      link('/account', 'button', 'Your account'),
    );
  }

  nodes.onNeedsOperator = () => leaveIfDemoted(signal);
  await loadStyles('server');
  const tabs = chips(
    { '/server': 'Overview', '/server/library': 'Library', '/server/people': 'People', '/server/regions': 'Regions' },
    id && id !== 'nodes' ? `/server/${id}` : '/server',
  );
  const content = await tabContent(id, signal);
  return h('div', 'view narrow', heading('Server'), tabs, content);
}

/**
 * Replaces the view if another operator has made the user an ordinary account.
 * @param {AbortSignal} signal That of the view.
 */
async function leaveIfDemoted(signal) {
  // A renewal brings the user's current rights. If it fails, the next refusal tries again.
  await nodes.renew(true).catch(() => {});
  if (nodes.person?.kind === 'operator') return;

  changed();
  if (!signal.aborted) reload();
}

/**
 * @param {string} tab
 * @param {AbortSignal} signal
 */
function tabContent(tab, signal) {
  if (tab === 'people') return peopleTab();
  if (tab === 'regions') return regionRules();
  if (tab === 'library') return polled(signal, POLL_MS, () => rpc('Sources/Status'), libraryTab);
  return overview(signal);
}

/** @param {Reply<'Sources/Status'>} status */
function libraryTab({ items, copied, missing, sources }) {
  const counts = figures({
    Songs: items.toLocaleString('en'),
    Copied: copied.toLocaleString('en'),
    Missing: missing.toLocaleString('en'),
  });
  const none = empty(
    'library',
    'No music folders',
    'Add a folder, or upload music.',
    link('/library', 'button', 'Open the library'),
  );
  const add = h(
    'div',
    'actions',
    button('Add a folder', addFolder, { glyph: 'add', id: 'add-folder' }),
    button('Hidden songs', showHiddenSongs, { id: 'show-hidden' }),
  );
  const folders = sources.length > 0 ? sources.map(folderSection) : [none];
  return [counts, add, ...folders];
}

/**
 * The state and the settings of one music folder.
 * @param {SourceStatus} status
 * @param {number} index
 */
function folderSection({ name: source, ...status }, index) {
  const progress = status.scanning
    ? `Scanning: ${counted(status.files_seen, 'file')} so far`
    : status.scanned_unix > 0 && `Scanned ${dateTime(status.scanned_unix)}`;

  /** @param {Request<'Library/Configure'>} change */
  const configure = (change) => rpc('Library/Configure', { source, ...change });
  const scan = () => attempt(() => rpc('Sources/Scan', { source }).then(() => toast('Scan started')));
  const limit = () => attempt(() => editRegions({ type: 'source', id: source, title: source }));
  // Only an offline source reports its uses. A folder that is not in the catalog has nothing to forget.
  const mayForget = !!status.used_by;
  const forget = () => attempt(() => forgetSource({ name: source, ...status }));
  const showSkipped = () =>
    dialog('Skipped files', () =>
      status.skipped_files.map(({ path, reason }) => h('p', 'small', h('b', '', path), ': ', reason)),
    );
  const editAccounts = () => {
    const input = field('Accounts, separated by commas', 'names', {
      value: status.accounts.join(', '),
      required: false,
    });
    ask('Who else may use it', 'Save', [input], ({ names }) => {
      const accounts = names
        .split(',')
        .map((name) => name.trim())
        .filter(Boolean);
      return configure({ restricted: true, accounts });
    });
  };

  return section(
    source,
    button('Scan now', scan, { id: `scan-${index}`, disabled: status.scanning }),
    h(
      'div',
      'group',
      h(
        'div',
        'setting',
        lines(counted(status.items, 'song'), progress),
        health(status.online ? 'Online' : 'Offline', status.online),
      ),
      status.problem && h('p', 'setting problem', capital(status.problem)),
      status.skipped > 0 &&
        setting(`${counted(status.skipped, 'file')} skipped`, button('Show', showSkipped, { id: `skipped-${index}` })),
      toggle('Copy every song to the nodes', `copy-${index}`, status.copy_all, (isOn) =>
        attempt(() => configure({ copy_all: isOn })),
      ),
      toggle('Only for some accounts', `restrict-${index}`, status.restricted, (isOn) =>
        attempt(() => configure({ restricted: isOn })),
      ),
      status.restricted && setting(['Operators', ...status.accounts].join(', '), button('Change', editAccounts)),
      setting('Limit to regions', button('Change', limit, { id: `regions-${index}` })),
      mayForget && setting('Take it out of the library', button('Forget', forget, { id: `forget-${index}` })),
    ),
  );
}

async function peopleTab() {
  const { people } = await nodes.post('/web/account', { action: 'people' });
  people.sort(byNameWithGuestsLast);

  const list = h('ul', { id: 'people' });
  const filter = h('input', { type: 'search', ariaLabel: 'Filter by name', placeholder: 'Filter by name' });
  const draw = () => {
    const found = people.filter(({ name }) => name.toLowerCase().includes(filter.value.toLowerCase()));
    const shown = found.slice(0, PEOPLE_SHOWN);
    const summary = `Showing ${shown.length} of ${counted(people.length, 'person', 'people')}`;
    fill(list, shown.map(personRow), h('li', 'row quiet', summary));
  };
  filter.oninput = draw;
  draw();

  const invite = (/** @type {MouseEvent} */ event) =>
    menu(event, 'Invite', [
      { glyph: 'artist', label: 'A new account', run: () => accountLink('Link for a new account', 'account') },
      { glyph: 'server', label: 'A new operator', run: () => accountLink('Link for a new operator', 'operator') },
    ]);
  return [h('div', 'inline', filter, button('Add', invite, { glyph: 'add', id: 'add-person' })), list];
}

/**
 * @param {Account} a
 * @param {Account} b
 */
function byNameWithGuestsLast(a, b) {
  const isGuestA = a.kind === 'guest';
  const isGuestB = b.kind === 'guest';
  if (isGuestA !== isGuestB) return isGuestA ? 1 : -1;
  return a.name.localeCompare(b.name);
}

/** @param {Account} person */
function personRow({ id, name, kind }) {
  const resetPassword = async () => {
    const about = 'They are logged out everywhere until they use the link.';
    if (!(await confirm(`Reset the password of ${name}?`, about, 'Reset'))) return;
    await accountLink(`Reset link for ${name}`, { reset: id });
  };
  const deletePerson = async () => {
    const about = 'Their playlists, likes and history go too. This cannot be undone.';
    if (!(await confirm(`Delete ${name}?`, about, 'Delete'))) return;
    await nodes.post('/web/account', { action: 'delete', person: id });
    reload();
  };
  const setRegion = () => editRegions({ type: 'account', id: name, title: name });

  const isOther = id !== nodes.person?.id;
  const openMenu = (/** @type {MouseEvent} */ event) =>
    menu(event, name, [
      operatorItem({ id, name, kind }),
      isOther && kind !== 'guest' && { glyph: 'edit', label: 'Reset the password', run: resetPassword },
      kind !== 'guest' && { glyph: 'globe', label: 'Set the region', run: setRegion },
      isOther && { glyph: 'close', label: 'Delete', run: deletePerson },
    ]);
  return h('li', 'row', avatar(name), lines(name, capital(kind)), iconButton('more', `Manage ${name}`, openMenu));
}
