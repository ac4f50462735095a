// The figures and commands of the operator's view.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { lastBackups, overdueBackups, quote, secondFolderProblem, size, withFolder } from '../../state/server.js';

test('a size never has four digits before its unit', () => {
  assert.deepEqual([0, 999_900, 999_990, 1.25e10, 4e12].map(size), ['0 kB', '999.9 kB', '1 MB', '12.5 GB', '4 TB']);
});

test('a shell reads a quoted word back as it was', () => {
  const words = ['/a', '', "Ann's", '$HOME `id` "x"', 'a\\b', '[::1]*', '~', 'a\nb; c', 'Björk'];
  const printed = execFileSync('sh', ['-c', `printf '%s|' ${words.map((word) => quote(word)).join(' ')}`]);
  assert.equal(`${printed}`, `${words.join('|')}|`);
  assert.equal(quote("D:\\Ann's ’70s", 'windows'), "'D:\\Ann''s ’’70s'");
});

test('adding a folder repeats the others, each once', () => {
  const installation = { folders: ['live=/a', '/b c'], host: null, system: 'linux' };
  assert.deepEqual(withFolder(installation, '/b c'), {
    command: null,
    setting: 'music = ["live=/a", "/b c"]',
    flags: "--music live=/a --music '/b c'",
  });
});

test('a host adds a folder without naming the others', () => {
  const installation = { folders: ['/a'], host: { data: '/data' }, system: 'linux' };
  assert.equal(withFolder(installation, '/b c').command, "jam host --data /data --add '/b c'");
});

test('the last backup of each kind is the newest that any node knows', () => {
  const disks = [null, { last_backup_unix: 5, last_download_unix: 9 }, { last_backup_unix: 7 }];
  const found = lastBackups(disks.map((disk) => ({ disk }))).map(({ unix, title }) => `${unix} ${title}`);
  assert.deepEqual(found, ['9 Sent to a browser', '7 Written to a file or a store']);
});

test('the second folder shows its last success, and a failure since', () => {
  const hosting = (copied_unix, problem) => ({
    host: { data: '/data', backup_unix: 9, second_folder: { folder: '/mnt/jam', copied_unix, problem } },
  });
  const found = lastBackups([], hosting(5, 'no disk')).map(({ unix, title }) => `${unix} ${title}`);
  assert.deepEqual(found, ['9 Automatic, on the same disk', '5 Copied to the second folder']);
  assert.match(secondFolderProblem(hosting(5, 'no disk')), /failed: no disk$/);
  assert.match(secondFolderProblem(hosting(null, null)), /^No backup has been copied/);
  assert.equal(secondFolderProblem(hosting(5, null)), null);
});

test('an overdue backup names its node, its cause and what to do', () => {
  const unplugged = { kind: 'second_folder', last_unix: 86_400 * 400, problem: 'no disk' };
  const hanging = { kind: 'scheduled', last_unix: null, problem: null };
  const reports = [
    { node: 1, overdue_backups: [] },
    { node: 2, overdue_backups: [unplugged, hanging] },
  ];

  const [copy, scheduled, ...rest] = overdueBackups(reports);
  assert.match(copy, /second folder of node 2 is overdue.*1971.*\(no disk\)\. Connect that disk/);
  assert.match(scheduled, /^The scheduled backup is overdue\. Check that node 2/);
  assert.deepEqual(rest, []);
});
