// The speakers that a new account gets with its invitation.

import { rpc } from '../../state/app.js';
import { speakerName } from '../../texts.js';
import { button, h } from '../../ui/dom.js';
import { toggle } from '../../ui/forms.js';
import { dialog } from '../../ui/overlays.js';

/** Asks only an account that has speakers. Resolves with their ids, or with null if it is cancelled. @returns {Promise<string[] | null>} */
export async function chooseSpeakers() {
  const own = (await rpc('Speakers/List')).house.filter((speaker) => speaker.is_own);
  if (own.length === 0) return [];
  /** @type {Set<string>} */
  const chosen = new Set();
  const switches = own.map(({ id, name }) =>
    toggle(`May play on ${speakerName(name)}`, `share-${id}`, false, (isOn) => {
      if (isOn) chosen.add(id);
      else chosen.delete(id);
      return true;
    }),
  );
  return new Promise((resolve) => {
    dialog('Invite a friend', ({ signal, close }) => {
      signal.onabort = () => resolve(null);
      return [
        h('p', 'quiet', 'Somebody who lives with you can use your speakers. You can take them back at any time.'),
        h('div', 'group', switches),
        button('Create the link', () => [resolve([...chosen]), close()], { className: 'primary', id: 'submit' }),
      ];
    });
  });
}

/** @param {string[]} speakers @param {string} invite Its id. */
export async function shareWithInvite(speakers, invite) {
  for (const speaker of speakers) await rpc('Speakers/Share', { speaker, invite });
}
