// Downloads a playlist as M3U8.

import { keep, recall } from '../../kept.js';
import { BASE } from '../../net/base.js';
import { nodes, userName } from '../../state/app.js';
import { dialog } from '../../ui/dialogs.js';
import { h } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { ask } from '../../ui/forms.js';
import { plural, t } from '../../ui/language.js';
import { download } from '../../ui/share.js';

/** @import {Exported} from '../../calls.js' */
/** @typedef {Pick<import('../../wire.js').Row, 'id' | 'title'>} List */

const FOLDER = { required: false, maxLength: 200 };
/** The dialog names this many of the songs that were left out. */
const NAMES_MAX = 100;

/** @param {List} list */
export function exportPlaylist(list) {
  const about = t('You get an M3U8 file, which names each song by its path within the music folder.');
  const folder = { ...FOLDER, value: recall('export-prefix') ?? '' };
  const fields = [h('p', 'quiet', about), field(t('Music folder of the other player (optional)'), 'prefix', folder)];

  ask(t('Export {{title}}', { title: list.title }), t('Download'), fields, async ({ prefix }) => {
    const exported = await request(list, { prefix });
    keep('export-prefix', prefix);
    if (exported.unplaced_sources.length) askForFolders(list, exported, prefix);
    else save(list, exported);
  });
}

/**
 * One folder can't stand for several sources, so this asks for that of each.
 * @param {List} list
 * @param {Exported} exported
 * @param {string} prefix
 */
function askForFolders(list, { sources, unplaced_sources: unplaced }, prefix) {
  const about = t(
    'Say where the other player finds each music folder. Without a path, its songs get links to this server.',
  );
  const fields = sources.map((source, index) =>
    field(source, `folder-${index}`, { ...FOLDER, value: unplaced.includes(source) ? '' : prefix }),
  );

  ask(
    t('Export {{title}}', { title: list.title }),
    t('Download'),
    [h('p', 'quiet', about), ...fields],
    async (values) => {
      const given = sources.map((source, index) => [source, values[`folder-${index}`]]);
      const folders = Object.fromEntries(given.filter(([, folder]) => folder));
      save(list, await request(list, { folders }));
    },
  );
}

/**
 * @param {List} list
 * @param {{prefix: string} | {folders: Record<string, string>}} where
 */
function request(list, where) {
  const user = nodes.person ? '' : userName();
  return nodes.post('/web/export', { playlist: list.id, base: location.origin + BASE, user, ...where });
}

/**
 * @param {List} list
 * @param {Exported} exported
 */
function save(list, { text, left_out: leftOut, left_out_names: names, tickets }) {
  download(`${list.title}.m3u8`, new Blob([text], { type: 'audio/x-mpegurl' }));
  if (leftOut === 0 && tickets === 0) return;

  const expiry = t('The links in the file work for 8 hours, for anybody who has it.');
  const about = plural(
    leftOut,
    'The file leaves out {{count}} song that you cannot play.',
    'The file leaves out {{count}} songs that you cannot play.',
  );
  const rows = names.slice(0, NAMES_MAX).map((name) => h('li', { dir: 'auto' }, name));

  // A toast would expire behind the browser's own prompt for the download.
  const title = leftOut > 0 ? t('The export is incomplete') : t('Export {{title}}', { title: list.title });
  dialog(title, () =>
    h(
      'div',
      'contents',
      tickets > 0 && h('p', { id: 'export-expiry' }, expiry),
      leftOut > 0 && h('p', { id: 'export-left-out' }, about),
      leftOut > 0 && h('ul', 'quiet', rows),
    ),
  );
}
