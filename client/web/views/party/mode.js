// Shows whether the page is a plain player or at a party, and tells a host when that changes what a tap does.

import { watch } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { t } from '../../ui/language.js';
import { toast } from '../../ui/overlays.js';

export function watchMode() {
  /** @type {{code: string, isParty: boolean} | null} */
  let before = null;
  watch(undefined, () => {
    const { code, isParty } = visit;
    document.body.classList.toggle('partying', isParty && !visit.isWall);

    const hasChanged = before?.code === code && before.isParty !== isParty;
    before = visit.room?.here.total ? { code, isParty } : null;
    // The dialog that invites people says it too, and an offer to undo must stay.
    if (!hasChanged || !visit.may('manage') || document.querySelector('dialog[open], #undo')) return;
    toast(
      isParty
        ? t('You have guests, so a tap on a song adds it to the queue.')
        : t('You are alone, so a tap on a song plays it at once.'),
    );
  });
}
