// Derives the figures and commands of the operator's view from the nodes' reports. Pure.

import { dateOf } from '../ui/format.js';
import { number, paragraph, t } from '../ui/language.js';

/** @import {Installation, NodeReport, OverdueBackup} from '../calls.js' */

/**
 * Formats a size. The next unit begins where rounding would give 1000.
 * @param {number} bytes
 */
export function size(bytes) {
  const power = [1e6, 1e9, 1e12].filter((next) => bytes >= 0.999_95 * next).length;
  const unit = ['kilobyte', 'megabyte', 'gigabyte', 'terabyte'][power];
  return number(bytes / 1000 ** (power + 1), { style: 'unit', unit, maximumFractionDigits: 1 });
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
  const place = t('In “{{subfolder}}” in {{folder}}.', {
    subfolder: 'backups',
    folder: installation?.host?.data ?? '',
  });
  const advice = t('It is lost with that disk; “{{command}}” keeps a copy elsewhere.', {
    command: 'jam host --backup-folder DIR',
  });
  const folder = second?.folder ?? '';

  return [
    {
      unix: newest('last_backup_unix'),
      title: t('Written to a file or a store'),
      about: t('By a command or a schedule.'),
    },
    {
      unix: newest('last_download_unix'),
      title: t('Sent to a browser'),
      about: t('The server cannot tell whether it was saved.'),
    },
    {
      unix: installation?.host?.backup_unix ?? 0,
      title: t('Automatic, on the same disk'),
      about: second ? place : paragraph(place, advice),
    },
    {
      unix: second?.copied_unix ?? 0,
      title: t('Copied to the second folder'),
      about: second?.encrypt_to
        ? t('In {{folder}}, encrypted.', { folder })
        : t('In {{folder}}, not encrypted.', { folder }),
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
  if (second?.problem) return t('The last copy to the second folder failed: {{problem}}', { problem: second.problem });
  return second && !second.copied_unix
    ? t('No backup has been copied to {{folder}} yet.', { folder: second.folder })
    : null;
}

/**
 * A warning for each backup that a node reports as overdue, with what to do.
 * @param {NodeReport[]} reports
 */
export const overdueBackups = (reports) =>
  reports.flatMap(({ node, overdue_backups: backups }) => backups.map((backup) => overdueWarning(node, backup)));

/**
 * @param {number} node
 * @param {OverdueBackup} backup
 */
function overdueWarning(node, { kind, last_unix: unix, problem }) {
  const id = `${node}`;
  const command = 'jam host';
  const { what, advice } = {
    daily: {
      what: t('The daily backup of node {{id}} is overdue.', { id }),
      advice: t('Check that its data folder has space and can be written, and restart “{{command}}”.', { command }),
    },
    second_folder: {
      what: t('The copy to the second folder of node {{id}} is overdue.', { id }),
      advice: t('Connect that disk and check its space, or name another folder with “{{command}}”.', {
        command: 'jam host --backup-folder DIR',
      }),
    },
    scheduled: {
      what: t('The scheduled backup is overdue.'),
      advice: t('Check that node {{id}} can write to its backup store. Until then, download a backup.', { id }),
    },
    unknown: { what: t('A backup is overdue.'), advice: '' },
  }[kind];

  const date = unix === null ? '' : dateOf(unix);
  const last = date && t('It last succeeded on {{date}}.', { date });
  const failure = problem ? t('The last attempt failed ({{problem}}).', { problem }) : '';
  return paragraph(...[what, last, failure, advice].filter(Boolean));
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
