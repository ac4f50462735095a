// The user's radio stations, and saving more of them from an address or from an M3U or PLS file.

import { isGuest, rpc } from '../../state/app.js';
import { stationParts } from '../../state/station-files.js';
import { button, fill, h, heading, iconButton } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { ask } from '../../ui/forms.js';
import { parts, plural, t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { empty, later } from '../../ui/states.js';
import { libraryTabs } from '../library/browse.js';
import { addressField, stationRow } from './rows.js';

const FILE_BYTES_MAX = 1 << 20;

export function stationsView() {
  if (isGuest()) return h('div', 'view', empty('radio', t('Stations need an account'), t('Ask the host to play one.')));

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
      t('No stations yet'),
      t('Save an internet radio station by its address, or from an M3U or PLS file.'),
      button(t('Add an address'), add, { className: 'primary' }),
      button(t('Choose a file'), () => picker.click()),
    );
  });

  const head = heading(
    t('Library'),
    button(t('Add'), add, { id: 'add-station', glyph: 'add' }),
    iconButton('upload', t('Add stations from an M3U or PLS file'), () => picker.click()),
  );
  return h('div', 'view', head, libraryTabs('/stations'), warning, list, picker);
}

/**
 * @param {HTMLElement} warning Shows the node's warning about the station, which is too long for a toast.
 * @param {() => unknown} reload
 */
function askAddress(warning, reload) {
  const nameField = field(t('Name'), 'name', {
    required: false,
    placeholder: t('The station’s own name'),
    maxLength: 200,
  });

  ask(t('Add a station'), t('Save'), [addressField(), nameField], async ({ url, name }) => {
    const reply = await rpc('Stations/Save', { url, name, check: true });
    const saved = reply.station?.name ?? name;
    toast(
      reply.is_new
        ? t('Saved {{station}}', { station: saved })
        : t('You have this station already, as {{station}}', { station: saved }),
    );
    const alert = { id: 'station-warning', className: 'problem', role: 'alert' };
    const values = { station: h('bdi', '', saved), reason: reply.warning };
    fill(warning, reply.warning && h('p', alert, parts('{{station}} may not play: {{reason}}', values)));
    await reload();
  });
}

/**
 * Sends the raw bytes for the node to parse, since the file may be in any encoding.
 * @param {File} file
 */
async function importFile(file) {
  if (file.size > FILE_BYTES_MAX) {
    throw new Error(t('The file is larger than 1 MiB, the limit for a list of stations; split it.'));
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

  const facts = [
    plural(added, 'Saved {{count}} station', 'Saved {{count}} stations'),
    known > 0 && plural(known, 'you had {{count}} already', 'you had {{count}} already'),
    skipped > 0 &&
      plural(
        skipped,
        'skipped {{count}} entry without a web address',
        'skipped {{count}} entries without a web address',
      ),
  ];
  toast(facts.filter(Boolean).join(' · '));
}
