// The user's radio stations, and saving more of them from an address or from an M3U or PLS file.

import { isGuest, rpc } from '../../state/app.js';
import { button, fill, h, heading, iconButton } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { attempt, toast } from '../../ui/overlays.js';
import { empty, later } from '../../ui/states.js';
import { libraryTabs } from '../library/browse.js';
import { addressField, stationRow } from './rows.js';

/** A file of this size still fits into one request once it is encoded as base64. */
const FILE_KIB_MAX = 45;
/** A larger file is not read. */
const READ_BYTES_MAX = 1 << 20;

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
    for (const file of files) attempt(() => importFile(file).then(reload));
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
  const bytes = new Uint8Array(await file.slice(0, READ_BYTES_MAX).arrayBuffer());
  const content = withoutProperties(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
  if (file.size > READ_BYTES_MAX || content.length > FILE_KIB_MAX * 1024) {
    throw new Error(
      `the file is larger than ${FILE_KIB_MAX} KiB, the limit for stations; split it, or use \`jam station add\``,
    );
  }

  const { added, known, skipped } = await rpc('Stations/Import', { file: btoa(content) });

  const parts = [
    `Saved ${counted(added, 'station')}`,
    known > 0 && `you had ${known} already`,
    skipped > 0 && `skipped ${counted(skipped, 'entry', 'entries')} without a web address`,
  ];
  toast(parts.filter(Boolean).join(' · '));
}

/**
 * Removes logos and other properties from an M3U file, where they take most of the space.
 * @param {string} content One character for each byte.
 */
function withoutProperties(content) {
  return content.replace(/^(#EXTINF:-?\d+),?(?: +[\w-]+="[^"\r\n]*")+ *,/gm, '$1,');
}
