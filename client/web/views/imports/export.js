// Downloads a playlist as M3U8.

import { keep, recall } from '../../kept.js';
import { BASE } from '../../net/base.js';
import { nodes, userName } from '../../state/app.js';
import { h } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { ask, field } from '../../ui/forms.js';
import { dialog } from '../../ui/overlays.js';
import { download } from '../../ui/share.js';

/** @param {Pick<import('../../wire.js').Row, 'id' | 'title'>} row */
export function exportPlaylist({ id, title }) {
  const about = 'You get an M3U8 file, which names each song by its path within the music folder.';
  const folder = { value: recall('export-prefix') ?? '', required: false, maxLength: 200 };
  const fields = [h('p', 'quiet', about), field('Music folder of the other player (optional)', 'prefix', folder)];

  ask(`Export ${title}`, 'Download', fields, async ({ prefix }) => {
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
  const about = `The file leaves out ${counted(count, 'song')} that you cannot play.`;
  dialog('The export is incomplete', () => h('p', { id: 'export-left-out' }, about));
}
