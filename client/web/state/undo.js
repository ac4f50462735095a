// The keyboard shortcut for *Undo*. A toast's button names the edit that it reverses. The shortcut does not, so it may
// undo only the last edit.

import { t } from '../ui/language.js';
import { toast } from '../ui/overlays.js';

/** The button that was shown when a later edit began. @type {HTMLElement | null} */
let outdated = null;

export function noteEdit() {
  outdated = document.getElementById('undo');
}

export function undoLastEdit() {
  const button = document.getElementById('undo');
  if (button && button !== outdated) button.click();
  else toast(button ? t('Your last edit has no Undo') : t('There is nothing to undo now'));
}
