// What an operator is told before a source is forgotten or a machine is removed. Pure.

/** The id of the machine that founded a cluster which grows by join tokens. */
const FOUNDER = 1;

/** @param {number} count */
const songs = (count) => `${count.toLocaleString('en')} ${count === 1 ? 'song' : 'songs'}`;

/** @param {import('../wire.js').SourceStatus} source */
export function effectsOfForgetting({ items, missing, copied, set_aside: setAside, used_by: usedBy }) {
  const sentences = [`This takes ${songs(items + missing)} out of the library.`];
  if (usedBy && usedBy.entries + usedBy.likes > 0) {
    sentences.push('Playlists and likes keep their titles, and play them again when the files return.');
  }

  const copies = copied + setAside;
  if (copies > 0) sentences.push(`It deletes Jam’s copies of ${songs(copies)}; only the files can bring those back.`);
  return sentences.join(' ');
}

/**
 * @param {number} node
 * @param {string | undefined} setup As in the node's installation, if that is known.
 */
export function effectsOfRemoval(node, setup) {
  const always = 'Jam stops on that machine. Of its music folders, only the songs that were copied still play.';
  if (setup === 'manual') return always;
  if (node === FOUNDER) return `${always} If it founded the cluster, no machine can join afterwards.`;
  return `${always} If it came by “jam host --join”, its links end and its account is locked.`;
}
