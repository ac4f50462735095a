// The dialog in which a smart playlist is created, and its rules are edited.

import { randomHex } from '../../net/random.js';
import { go } from '../../state/address.js';
import { events, rpc } from '../../state/app.js';
import { catalog } from '../../state/catalog.js';
import { button, fill, h, iconButton } from '../../ui/dom.js';
import { ask, field, select, setting } from '../../ui/forms.js';
import { pathOf } from '../library/rows.js';
import { countsDays, describeOrder, FIELDS, isGroup, newRule, OPERATORS, rulesOfList, SMART_ORDERS } from './rules.js';

/** @import {Row} from '../../types.js' */
/** @import {SmartRule, SmartRules} from '../../wire.js' */

const SONGS_MAX = 100_000;
/** The node takes deeper groups, as an import may have, but they would not fit a phone. */
const NEW_GROUP_DEPTH_MAX = 2;
const MATCHES = { all: 'all of these rules', any: 'any of these rules' };
const FIELD_LABELS = Object.fromEntries(Object.entries(FIELDS).map(([name, { label }]) => [name, label]));

export const newSmartPlaylist = () => editRules({ rules: [newRule()], any: false, order: [], limit: 0 });

/** Starts from the songs that a list shows. @param {import('../library/arrangement.js').Arrangement} how @param {Row} within */
export async function saveAsSmartPlaylist(how, within) {
  const genre = how.genre ? (await catalog('Get', { ids: [how.genre] })).rows[0] : undefined;
  editRules(rulesOfList(how, within, genre?.title ?? ''));
}

/** Without a playlist, it creates one and opens it. @param {SmartRules} rules @param {Row} [playlist] */
export function editRules(rules, playlist) {
  /** @type {SmartRule} */
  const top = { field: rules.any ? 'any' : 'all', operator: '', value: '', rules: structuredClone(rules.rules) };
  const order = rules.order.join() || 'title';
  const fields = [
    field('Name', 'name', { maxLength: 100, value: playlist?.title ?? '' }),
    h('div', { id: 'rules' }, group(top, 0)),
    h(
      'div',
      'inline',
      h(
        'label',
        'field',
        'Order',
        select({ ...SMART_ORDERS, [order]: describeOrder(rules.order) }, order, { name: 'order' }),
      ),
      field('Songs at most', 'limit', {
        type: 'number',
        min: '1',
        max: `${SONGS_MAX}`,
        placeholder: 'All',
        required: false,
        value: `${rules.limit || ''}`,
      }),
    ),
  ];
  /** By content, so that sending the form again after a lost answer makes no second playlist. @type {Map<string, string>} */
  const requests = new Map();
  ask(playlist ? 'Edit the rules' : 'New smart playlist', playlist ? 'Save' : 'Create', fields, async (values) => {
    const content = {
      playlist: playlist?.id ?? '',
      name: values.name,
      rules: {
        rules: top.rules,
        any: top.field === 'any',
        order: values.order.split(','),
        limit: Number(values.limit),
      },
    };
    const key = JSON.stringify(content);
    if (!requests.has(key)) requests.set(key, randomHex(16));
    const saved = await rpc('Playlists/SaveSmart', { ...content, request: requests.get(key) });
    events.dispatchEvent(new Event('playlists'));
    if (!playlist && saved.playlist) go(pathOf(saved.playlist.row));
  });
}

/** Its controls change `rule` in place. @param {SmartRule} rule @param {number} depth @param {() => void} [remove] */
function group(rule, depth, remove) {
  const match = select(MATCHES, rule.field, { className: 'match' });
  match.onchange = () => {
    rule.field = match.value;
  };
  const members = h('div', 'contents');
  /** @param {SmartRule} member @returns {HTMLElement} */
  const show = (member) => {
    const drop = () => {
      rule.rules.splice(rule.rules.indexOf(member), 1);
      element.remove();
      // The node refuses a group without rules.
      if (remove && rule.rules.length === 0) remove();
      else addRule.focus();
    };
    const element = isGroup(member) ? group(member, depth + 1, drop) : condition(member, drop);
    return members.appendChild(element);
  };
  const add = (/** @type {SmartRule} */ member) => {
    rule.rules.push(member);
    show(member).querySelector('select')?.focus();
  };
  const other = () => ({ field: rule.field === 'all' ? 'any' : 'all', operator: '', value: '', rules: [newRule()] });
  const addRule = button('Add a rule', () => add(newRule()), { glyph: 'add' });
  rule.rules.forEach(show);
  return h(
    'div',
    { className: 'rule-group', role: 'group', ariaLabel: remove ? 'Group of rules' : 'Rules' },
    h('div', 'inline', setting('Match', match), remove && iconButton('close', 'Remove the group', remove)),
    members,
    h(
      'div',
      'actions',
      addRule,
      depth < NEW_GROUP_DEPTH_MAX && button('Add a group', () => add(other()), { glyph: 'add' }),
    ),
  );
}

/** Its controls change `rule` in place. @param {SmartRule} rule @param {() => void} remove */
function condition(rule, remove) {
  const name = select(FIELD_LABELS, rule.field, { className: 'rule-field', ariaLabel: 'Field' });
  const comparison = h('div', 'contents');
  const value = h('div', 'rule-value');
  const hint = h(
    'p',
    'quiet small',
    'A song without a BPM tag has no tempo until it has been queued and Jam has measured it.',
  );
  const draw = () => {
    const operator = select(OPERATORS[FIELDS[rule.field].kind], rule.operator, {
      className: 'rule-operator',
      ariaLabel: 'Comparison',
    });
    operator.onchange = () => {
      const hadDays = countsDays(rule);
      rule.operator = operator.value;
      if (hadDays !== countsDays(rule)) rule.value = '';
      fill(value, valueControl(rule));
    };
    fill(comparison, operator);
    fill(value, valueControl(rule));
    hint.hidden = rule.field !== 'tempo';
  };
  name.onchange = () => {
    const fresh = newRule(name.value);
    const keepsText = [fresh, rule].every((it) => FIELDS[it.field].kind === 'text');
    Object.assign(rule, keepsText ? { field: fresh.field } : fresh);
    draw();
  };
  draw();
  return h(
    'div',
    { className: 'rule', role: 'group', ariaLabel: 'Rule' },
    name,
    comparison,
    value,
    iconButton('close', 'Remove the rule', remove),
    hint,
  );
}

/** @param {SmartRule} rule */
function valueControl(rule) {
  const { kind } = FIELDS[rule.field];
  const type = kind !== 'date' ? kind : countsDays(rule) ? 'number' : 'date';
  const ariaLabel = countsDays(rule) ? 'Days' : 'Value';
  const control =
    kind === 'flag'
      ? select({ yes: 'yes', no: 'no' }, rule.value, { ariaLabel })
      : h('input', { type, ariaLabel, value: rule.value, required: true, autocomplete: 'off', dir: 'auto' });
  control.oninput = () => {
    // A number field also takes forms such as 1e3.
    rule.value = type === 'number' && control.value ? `${Number(control.value)}` : control.value.trim();
  };
  return [control, countsDays(rule) && h('span', 'quiet', 'days')];
}
