// Overrides the system's light or dark theme on this device. boot.js applies the choice.

import { keep, recall } from '../kept.js';
import { select, setting } from '../ui/forms.js';
import { t, tIn } from '../ui/language.js';

export function themeSetting() {
  const labels = { '': t('Like the system'), light: tIn('theme', 'Light'), dark: tIn('theme', 'Dark') };
  const element = select(labels, recall('theme') ?? '', { id: 'theme' });
  element.onchange = () => {
    keep('theme', element.value);
    // The browser sends this event only to the other tabs.
    dispatchEvent(new Event('storage'));
  };
  return setting(t('Theme'), element);
}
