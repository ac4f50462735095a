// Overrides the browser's language on this device. choose-language.js reads the choice when the page loads.

import { keep, recall } from '../kept.js';
import { INDEX_PATH } from '../net/version.js';
import { h } from '../ui/dom.js';
import { select, setting } from '../ui/forms.js';
import { t } from '../ui/language.js';
import { toast } from '../ui/overlays.js';

const TIMEOUT_MS = 4_000;

/** For a settings page. */
export const languageSetting = () => setting(t('Language'), picker());

/** For a view that has no settings. */
export const languagePicker = () => h('div', 'language', picker());

/** Replaces the button that stands for the picker on the pages for joining and logging in. */
export function showPicker() {
  document.getElementById('show-languages')?.replaceWith(languagePicker());
  document.getElementById('language')?.focus();
}

function picker() {
  /** @type {import('../ui/language.js').Language} */
  const { offered, tag } = Reflect.get(globalThis, 'jamLanguage');
  const chosen = recall('language') ? tag : '';
  const labels = { '': t('Browser’s language'), ...Object.fromEntries(offered.map((tag) => [tag, ownName(tag)])) };

  const element = select(labels, chosen, { id: 'language', ariaLabel: t('Language') });
  for (const option of element.options) if (option.value) option.lang = option.value;
  element.onchange = async () => {
    // A reload that fails would stop the music, which may be coming from another node or from downloads.
    if (!(await canReload())) {
      element.value = chosen;
      return toast(t('The language cannot be changed while the server does not answer.'));
    }
    keep('language', element.value);
    location.reload();
  };
  return element;
}

/**
 * A language's name in that language.
 * @param {string} tag
 */
function ownName(tag) {
  const name = new Intl.DisplayNames(tag, { type: 'language' }).of(tag) ?? tag;
  return name.charAt(0).toLocaleUpperCase(tag) + name.slice(1);
}

async function canReload() {
  const answer = await fetch(INDEX_PATH, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => null);
  return !!answer?.ok;
}
