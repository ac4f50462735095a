// The user's radio stations, and saving more of them from an address or from an M3U or PLS file.

import { isGuest, rpc } from '../../state/app.js';
import { stationParts } from '../../state/station-files.js';
import { button, fill, h, heading, iconButton } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, toast } from '../../ui/overlays.js';
import { empty, later } from '../../ui/states.js';
import { libraryTabs } from '../library/browse.js';
import { addressField, stationRow } from './rows.js';

const FILE_BYTES_MAX = 1 << 20;

export function stationsView() {
  if (isGuest()) return h('div', 'view', empty('radio', 'Stations need an account', 'Ask the host to play one.'));

  /** @type {() => Promise<void>} */
  let reload;
  const warning = h('div', 'contents');
  const add = () => askAddress(warning, reload);
  const picker = h('input', { id: 'station-file', type: 'file', hidden: true });
  picker.onchange = () => {
    const files = [...(picker.files ?? [])];
    picker.value = '';
    for (const file of files) attempt(() => importFile(file).finally(reload));
  };

  const list = later(async (reloadList) => {
    reload = reloadList;
    const { stations } = await rpc('Stations/List');
    const rows = stations.map((station) => stationRow(station, reloadList));
    if (rows.length > 0) return h('ul', { id: 'stations' }, rows);
    return empty(
      'radio',
      'No stations yet',
      'Save an internet radio station by its address, or from an M3U or PLS file.',
      button('Add an address', add, { className: 'primary' }),
      button('Choose a file', () => picker.click()),
    );
  });

  const head = heading(
    'Library',
    button('Add', add, { id: 'add-station', glyph: 'add' }),
    iconButton('upload', 'Add stations from an M3U or PLS file', () => picker.click()),
  );
  return h('div', 'view', head, libraryTabs('/stations'), warning, list, picker);
}

/**
 * @param {HTMLElement} warning Shows the node's warning about the station, which is too long for a toast.
 * @param {() => unknown} reload
 */
function askAddress(warning, reload) {
  const nameField = field('Name', 'name', {
    required: false,
    placeholder: 'What the station calls itself',
    maxLength: 200,
  });

  ask('Add a station', 'Save', [addressField(), nameField], async ({ url, name }) => {
    const reply = await rpc('Stations/Save', { url, name, check: true });
    const saved = reply.station?.name ?? name;
    toast(reply.is_new ? `Saved ${saved}` : `You have this station already, as ${saved}`);
    const alert = { id: 'station-warning', className: 'problem', role: 'alert' };
    fill(warning, reply.warning && h('p', alert, h('bdi', '', saved), ` may not play: ${reply.warning}.`));
    await reload();
  });
}

/**
 * Sends the raw bytes for the node to parse, since the file may be in any encoding.
 * @param {File} file
 */
async function importFile(file) {
  if (file.size > FILE_BYTES_MAX) {
    throw new Error('the file is larger than 1 MiB, the limit for a list of stations; split it');
  }

  const list = stationParts(new Uint8Array(await file.arrayBuffer()));
  let added = 0;
  let known = 0;
  let skipped = list.skipped;
  for (const part of list.parts) {
    const reply = await rpc('Stations/Import', { file: btoa(part) });
    added += reply.added;
    known += reply.known;
    skipped += reply.skipped;
  }

  const parts = [
    `Saved ${counted(added, 'station')}`,
    known > 0 && `you had ${known} already`,
    skipped > 0 && `skipped ${counted(skipped, 'entry', 'entries')} without a web address`,
  ];
  toast(parts.filter(Boolean).join(' · '));
}
