// The room's crossfade setting, and who keeps the room from fading.

import { command } from '../../state/commands.js';
import { visit } from '../../state/visit.js';
import { h, live } from '../../ui/dom.js';
import { select, setting } from '../../ui/forms.js';
import { list, plural, t } from '../../ui/language.js';

const SECS_MAX = 12;
const NAMES_MAX = 5;

/**
 * The control, for those who manage the room, and the notice, for everybody.
 * @param {AbortSignal} signal
 */
export function crossfadeSetting(signal) {
  const key = () => [visit.state?.settings.crossfade, visit.may('manage')];
  const build = () => {
    const value = visit.state?.settings.crossfade;
    if (!value || !visit.may('manage')) return [];
    const about = t(
      'Songs of one album in track order, episodes, and downloads that play on one device only do not fade.',
    );
    return [h('div', 'group', setting(t('Crossfade'), lengthList(value))), h('p', 'quiet small', about)];
  };

  // The notice follows the listeners by itself, so that a change among them does not close the open list.
  const notice = () => upgradeNotice() && h('p', { id: 'crossfade-notice' }, upgradeNotice());
  return h('div', 'contents', live(signal, key, build), live(signal, upgradeNotice, notice));
}

/** @param {string} value The current value: `off`, or a number of seconds. */
function lengthList(value) {
  /** @type {Record<string, string>} */
  const labels = { 0: t('Off') };
  for (let secs = 1; secs <= SECS_MAX; secs += 1) labels[secs] = plural(secs, '{{count}} second', '{{count}} seconds');

  // An object lists its numeric keys first, so `off` would come last.
  const chosen = value === 'off' ? '0' : value;
  const control = select(labels, chosen, { id: 'setting-crossfade' });
  control.onchange = async () => {
    const isApplied = await command({ kind: 'configure', setting: 'crossfade', value: control.value });
    if (!isApplied) control.value = chosen;
  };
  return control;
}

/** Empty if the setting is off, or every player can fade. */
function upgradeNotice() {
  if (!Number(visit.state?.settings.crossfade)) return '';
  const outdated = visit.room?.here.listeners.filter((listener) => listener.cannot_fade) ?? [];
  const names = [...new Set(outdated.map(({ user }) => user))];
  if (names.length === 0) return '';

  const shown = names.slice(0, NAMES_MAX);
  if (names.length > NAMES_MAX) shown.push(plural(names.length - NAMES_MAX, '{{count}} other', '{{count}} others'));
  return plural(
    names.length,
    'Songs do not crossfade until {{names}} upgrades Jam or reloads the page.',
    'Songs do not crossfade until {{names}} upgrade Jam or reload the page.',
    { names: list(shown) },
  );
}
