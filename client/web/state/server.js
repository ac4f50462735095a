// Derives the figures and commands of the operator's view from the nodes' reports. Pure.

/** @import {Installation, NodeReport} from '../calls.js' */

/**
 * Formats a size. The next unit begins where rounding would give 1000.
 * @param {number} bytes
 */
export function size(bytes) {
  const power = [1e6, 1e9, 1e12].filter((next) => bytes >= 0.999_95 * next).length;
  return `${+(bytes / 1000 ** (power + 1)).toFixed(1)} ${['kB', 'MB', 'GB', 'TB'][power]}`;
}

/**
 * The last backup of each kind, newest first.
 * @param {NodeReport[]} reports
 * @param {Installation} [installation]
 */
export function lastBackups(reports, installation) {
  const newest = (/** @type {'last_backup_unix' | 'last_download_unix'} */ field) =>
    Math.max(0, ...reports.map(({ disk }) => disk?.[field] ?? 0));
  const second = installation?.host?.second_folder;
  const advice = second ? '' : ' It is lost with that disk; “jam host --backup-folder DIR” keeps a copy elsewhere.';

  return [
    { unix: newest('last_backup_unix'), title: 'Written to a file or a store', about: 'By a command or a schedule.' },
    {
      unix: newest('last_download_unix'),
      title: 'Sent to a browser',
      about: 'The server cannot tell whether it was saved.',
    },
    {
      unix: installation?.host?.backup_unix ?? 0,
      title: 'Automatic, on the same disk',
      about: `In “backups” in ${installation?.host?.data}.${advice}`,
    },
    {
      unix: second?.copied_unix ?? 0,
      title: 'Copied to the second folder',
      about: `In ${second?.folder}, ${second?.encrypt_to ? 'encrypted' : 'not encrypted'}.`,
    },
  ]
    .filter(({ unix }) => unix > 0)
    .sort((a, b) => b.unix - a.unix);
}

/**
 * Why the second folder may lack the newest backup.
 * @param {Installation} [installation]
 */
export function secondFolderProblem(installation) {
  const second = installation?.host?.second_folder;
  if (second?.problem) return `The last copy to the second folder failed: ${second.problem}`;
  return second && !second.copied_unix ? `No backup has been copied to ${second.folder} yet.` : null;
}

/**
 * Quotes one word for a POSIX shell, or for PowerShell on Windows.
 * @param {string} word
 */
export function quote(word, system = '') {
  if (/^[\w/][\w/.:=-]*$/.test(word)) return word;
  // PowerShell also ends a string at a typographic quote.
  return `'${system === 'windows' ? word.replace(/['‘-‛]/g, '$&$&') : word.replaceAll("'", "'\\''")}'`;
}

/**
 * The command, setting and flags that add a music folder. jamd's setting and flags replace its folders, so they repeat
 * the existing ones.
 * @param {Installation} installation
 * @param {string} path
 */
export function withFolder({ folders, host, system }, path) {
  const all = [...new Set([...folders, path])];
  const words = all.map((folder) => quote(folder, system));
  return {
    command: host && `jam host --data ${quote(host.data, system)} --add ${quote(path, system)}`,
    setting: `music = [${all.map((folder) => JSON.stringify(folder)).join(', ')}]`,
    flags: words.map((word) => `--music ${word}`).join(' '),
  };
}
