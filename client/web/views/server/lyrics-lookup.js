// The operator's switch for looking up missing lyrics.

import { rpc } from '../../state/app.js';
import { currentLyrics, expire } from '../../state/current.js';
import { h, section } from '../../ui/dom.js';
import { toggle } from '../../ui/forms.js';
import { t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';

export async function lyricsLookupSection() {
  const { enabled, url } = await rpc('LyricsLookup/Show');
  const configure = (/** @type {boolean} */ enabled) =>
    attempt(async () => {
      await rpc('LyricsLookup/Configure', { enabled });
      expire(currentLyrics());
    });
  const revealed = t(
    'While this is on, {{host}} learns this server’s IP address, and the title, artist, album and length of each queued song without lyrics.',
    { host: new URL(url).host },
  );

  const control = toggle(t('Look up missing lyrics at LRCLIB'), 'lyrics-lookup', enabled, configure);
  return section(t('Lyrics'), null, h('div', 'group', control, h('p', 'setting small quiet', revealed)));
}
