// Says why a song has ended early: it began from its file, and could then not be copied.

import { watch } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { t } from '../../ui/language.js';
import { toast } from '../../ui/overlays.js';

export function reportSongsCutShort() {
  /** @type {{room: string | null, entry: number, title: string} | null} */
  let shown = null;

  watch(undefined, () => {
    const cut = visit.state?.cut_short;
    if (cut && shown?.room === visit.code && shown.entry === cut.entry) toast(reason(cut.failure, shown.title));

    const [current] = visit.state?.entries ?? [];
    shown = current ? { room: visit.code, entry: current.entry, title: current.title } : null;
  });
}

/**
 * @param {'damaged' | 'offline'} failure
 * @param {string} title
 */
const reason = (failure, title) =>
  failure === 'offline'
    ? t('{{title}} ended early, because its music folder went offline.', { title })
    : t('{{title}} ended early, because its file is damaged or gone.', { title });
