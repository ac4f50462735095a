// What an operator is told before a source is forgotten or a machine is removed. Pure.

import { paragraph, plural, t } from '../ui/language.js';

/** The id of the machine that founded a cluster which grows by join tokens. */
const FOUNDER = 1;

/** @param {import('../wire.js').SourceStatus} source */
export function effectsOfForgetting({ items, missing, copied, set_aside: setAside, used_by: usedBy }) {
  const sentences = [
    plural(
      items + missing,
      'This takes {{count}} song out of the library.',
      'This takes {{count}} songs out of the library.',
    ),
  ];
  if (usedBy && usedBy.entries + usedBy.likes > 0) {
    sentences.push(t('Playlists and likes keep their titles, and play them again when the files return.'));
  }

  const copies = copied + setAside;
  if (copies > 0) {
    sentences.push(
      plural(
        copies,
        'It deletes Jam’s copies of {{count}} song; only the files can bring those back.',
        'It deletes Jam’s copies of {{count}} songs; only the files can bring those back.',
      ),
    );
  }
  return paragraph(...sentences);
}

/** @typedef {{setup: string} | null | undefined} Setup */

/**
 * @param {{node: number, is_hosts?: boolean}} machine
 * @param {Setup} installation That of any node, if it is known.
 */
export function effectsOfRemoval({ node, is_hosts: isHosts }, installation) {
  const always = paragraph(
    t('Jam stops on that machine. Of its music folders, only the songs that were copied still play.'),
    t('That machine knew the keys, so guests need new links, and Subsonic apps must be set up again.'),
  );
  if (installation?.setup === 'manual') return always;

  if (node !== FOUNDER && !isHosts) {
    const command = 'jam host --join';
    return paragraph(
      always,
      t('If it came by “{{command}}”, its links end and its account is locked.', { command }),
      t('A friend’s machine deletes the party’s data when it hears of this.'),
    );
  }

  return paragraph(always, t('If somebody else has it now, change the host’s password.'));
}
