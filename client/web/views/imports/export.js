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

/** @param {Pick<import('../../wire.js').Row, 'id' | 'title'>} row */
export function exportPlaylist({ id, title }) {
  const about = t('You get an M3U8 file, which names each song by its path within the music folder.');
  const folder = { value: recall('export-prefix') ?? '', required: false, maxLength: 200 };
  const fields = [h('p', 'quiet', about), field(t('Music folder of the other player (optional)'), 'prefix', folder)];

  ask(t('Export {{title}}', { title }), t('Download'), fields, async ({ prefix }) => {
    const user = nodes.person ? '' : userName();
    const request = { playlist: id, prefix, base: location.origin + BASE, user };
    const { text, left_out: leftOut } = await nodes.post('/web/export', request);
    keep('export-prefix', prefix);

    download(`${title}.m3u8`, new Blob([text], { type: 'audio/x-mpegurl' }));
    if (leftOut > 0) showLeftOut(leftOut);
  });
}

/**
 * A toast would expire behind the browser's own prompt for the download.
 * @param {number} count
 */
function showLeftOut(count) {
  const about = plural(
    count,
    'The file leaves out {{count}} song that you cannot play.',
    'The file leaves out {{count}} songs that you cannot play.',
  );
  dialog(t('The export is incomplete'), () => h('p', { id: 'export-left-out' }, about));
}
