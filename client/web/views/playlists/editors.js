// The field of a form in which the owner of a playlist chooses its editors.

import { hasAccount, rpc } from '../../state/app.js';
import { avatar, h, lines } from '../../ui/dom.js';
import { field } from '../../ui/form.js';
import { t } from '../../ui/language.js';
import { later } from '../../ui/states.js';
import { nameField, relation } from '../social/person.js';

/** @import {Link, PersonCard} from '../../wire.js' */
/** @typedef {{element: HTMLElement, changes: () => {add_editors: string[], remove_editors: string[]}}} Picker */

const SHOWN_MAX = 50;
/** So few people are found without a search. */
const UNSEARCHED_MAX = 5;

/**
 * @param {Link[]} editors
 * @returns {Picker}
 */
export const editorPicker = (editors) => (hasAccount() ? accountPicker(editors) : typedNames(editors));

/**
 * @param {string[]} before
 * @param {string[]} after
 */
const difference = (before, after) => ({
  add_editors: after.filter((editor) => !before.includes(editor)),
  remove_editors: before.filter((editor) => !after.includes(editor)),
});

/**
 * A switch for each account. The editors come first, whatever is searched for.
 * @param {Link[]} editors
 * @returns {Picker}
 */
function accountPicker(editors) {
  /** By id. @type {Map<string, Link>} */
  const chosen = new Map(editors.map((editor) => [editor.id, editor]));
  let words = '';
  let refresh = async () => {};

  const row = (/** @type {Link | PersonCard} */ person) => {
    const box = h('input', { type: 'checkbox', role: 'switch', checked: chosen.has(person.id) });
    box.onchange = () => (box.checked ? chosen.set(person.id, person) : chosen.delete(person.id));
    const names = lines(person.name, 'followed' in person && relation(person));
    return h('li', '', h('label', 'row', avatar(person.name), names, box));
  };

  const search = nameField('', new AbortController().signal, (typed) => {
    words = typed;
    refresh();
  });
  search.hidden = true;
  // Enter would save the form.
  search.onkeydown = (event) => {
    if (event.key === 'Enter') event.preventDefault();
  };

  const list = later(async (reload) => {
    refresh = reload;
    const { people, total } = await rpc('Social/People', { words, limit: SHOWN_MAX });
    if (total > UNSEARCHED_MAX) search.hidden = false;
    const shown = [...chosen.values(), ...people.filter(({ id }) => !chosen.has(id))];
    return [
      h('ul', { id: 'editors' }, shown.map(row)),
      total === 0 && h('p', 'quiet', words ? t('Nobody has this name.') : t('Nobody else has an account yet.')),
      total > SHOWN_MAX && h('p', 'quiet', t('Type a name to find others.')),
    ];
  });

  const before = editors.map(({ id }) => id);
  return {
    element: h('fieldset', 'field', h('legend', '', t('Editors')), search, list),
    changes: () => difference(before, [...chosen.keys()]),
  };
}

/**
 * Without logins, a server has no list of its people.
 * @param {Link[]} editors
 * @returns {Picker}
 */
function typedNames(editors) {
  const before = editors.map(({ name }) => name);
  const element = field(t('Editors, separated by commas'), 'names', { value: before.join(', '), required: false });
  const changes = () => {
    const typed = element.querySelector('input')?.value.split(',') ?? [];
    return difference(before, typed.map((name) => name.trim()).filter(Boolean));
  };
  return { element, changes };
}
