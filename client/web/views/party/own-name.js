// Tells a guest that their name was in use, and has been given a number.

import { keep, recall } from '../../kept.js';
import { isGuest, watch } from '../../state/app.js';
import { addedNumber } from '../../state/numbered-name.js';
import { visit } from '../../state/visit.js';
import { isFramed } from '../../ui/dom.js';
import { t } from '../../ui/language.js';
import { toast } from '../../ui/overlays.js';

export function watchOwnName() {
  watch(undefined, () => {
    const person = visit.room?.you?.person;
    if (!person || !isGuest() || !isFramed()) return;

    const typed = recall('name') ?? '';
    const news = `${person.id} ${person.name}`;
    if (!addedNumber(typed, person.name) || recall('numbered') === news) return;
    // While the dialog for a new name is open, `typed` may still be the old one.
    if (document.querySelector('dialog[open]')) return;

    keep('numbered', news);
    toast(
      t('Somebody else is called {{name}} too, so here you are {{newName}}.', { name: typed, newName: person.name }),
    );
  });
}
