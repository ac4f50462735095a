// For operators: where music is available, and the regions of accounts and rooms.

import { reload } from '../../state/address.js';
import { rpc } from '../../state/app.js';
import { button, h, lines, link, section } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { ask } from '../../ui/forms.js';
import { plural, t } from '../../ui/language.js';
import { toast } from '../../ui/overlays.js';
import { empty } from '../../ui/states.js';

/** @typedef {{type: string, id: string, title: string, regions?: string[]}} Rule */

/** The headings of the rules, by their type. */
const GROUPS = { source: t('Music folders'), account: t('Accounts'), room: t('Parties'), item: t('Songs') };

/**
 * An empty request changes nothing and returns the rules.
 * @returns {Promise<{rules: Rule[], total: number}>}
 */
const loadRules = () => rpc('Regions/Set');

/**
 * Opens the form for one rule. If `regions` is not given, the current ones are looked up.
 * @param {Rule} rule
 */
export async function editRegions({ type, id, title, regions }) {
  let before = regions;
  if (!before) {
    const { rules } = await loadRules();
    before = rules.find((rule) => rule.type === type && rule.id === id)?.regions;
  }

  // Music is limited to a list of regions, while an account or a room is in one region.
  const isLimit = type === 'source' || type === 'item';
  const fields = [
    field(isLimit ? t('Regions, such as DE, AT') : t('Region, such as DE'), 'regions', {
      value: before?.join(', ') ?? '',
      required: false,
      autocapitalize: 'characters',
    }),
    type === 'item' &&
      !id.startsWith('song-') &&
      h('p', 'quiet small', t('This replaces the limit of each of its songs.')),
    h(
      'p',
      'quiet small',
      isLimit ? t('Leave it empty to remove the limit.') : t('Leave it empty to remove the region.'),
    ),
  ];

  ask(
    isLimit ? t('Limit {{title}} to regions', { title }) : t('Region of {{name}}', { name: title }),
    t('Save'),
    fields,
    async (values) => {
      await rpc('Regions/Set', { type, id, regions: values.regions.split(/[\s,]+/).filter(Boolean) });
      reload();
      toast(t('Saved'));
    },
  );
}

export async function regionRules() {
  const { rules, total } = await loadRules();
  const instructions = t(
    'Limit a folder under Library, and a song in its details. Accounts get a region under People, and parties in their settings. Once there is a rule, the menus of songs, albums and artists offer limits too.',
  );
  if (total === 0) {
    return empty(
      'globe',
      t('All music is available everywhere'),
      instructions,
      link('/server/library', 'button', t('Library')),
    );
  }

  const groups = Object.entries(GROUPS).map(([type, title]) => {
    const rows = rules.filter((rule) => rule.type === type).map(ruleRow);
    return rows.length > 0 && section(title, null, h('ul', '', rows));
  });
  return [
    h('p', 'quiet', instructions),
    ...groups,
    total > rules.length &&
      h('p', 'quiet', plural(total - rules.length, 'and {{count}} other rule', 'and {{count}} other rules')),
  ];
}

/** @param {Rule} rule */
function ruleRow(rule) {
  const title = rule.title || rule.id;
  const change = button(t('Change'), () => editRegions({ ...rule, title }), {
    ariaLabel: t('Change {{title}}', { title }),
  });
  return h('li', 'row', lines(title, rule.regions?.join(', ')), change);
}
