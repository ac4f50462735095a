// Warnings about the cluster, which accounts see above every view.

import { hasAccount, nodes, offline, rpc, watch } from '../state/app.js';
import { h, isFramed, link, write } from '../ui/dom.js';
import { t } from '../ui/language.js';
import { notices } from './room/status.js';

/** Polls are rare, because each status request makes a node ask all the others. */
const SPLIT_POLL_MS = 30_000;
/** Each of these makes every node look through all its songs. */
const BACKUP_POLL_MS = 600_000;

export function startWarnings() {
  notices.append(splitWarning(), backupWarning());
}

/**
 * Warns that a recovery has left two clusters with the same party. Only accounts ask, because guests cannot act on it,
 * and there may be many of them.
 */
function splitWarning() {
  const warning = h('p', { id: 'split', className: 'notice problem', role: 'status' });
  let dueMs = 0;
  watch(undefined, async () => {
    if (!hasAccount() || offline.isOn) return write(warning, '');
    if (!isFramed() || performance.now() < dueMs) return;

    dueMs = performance.now() + SPLIT_POLL_MS;
    // The connection notice reports nodes that do not answer.
    const status = await rpc('Cluster/Status').catch(() => null);
    if (status) write(warning, status.split_warning ?? '');
  });
  return warning;
}

/** Tells operators that a backup is overdue, and leads them to the page that says what to do. */
function backupWarning() {
  const warning = h('p', { id: 'backup-overdue', className: 'notice problem', role: 'status' });
  let dueMs = 0;
  watch(undefined, async () => {
    if (nodes.person?.kind !== 'operator' || offline.isOn) {
      dueMs = 0;
      return write(warning, '');
    }
    if (!isFramed() || performance.now() < dueMs) return;

    dueMs = performance.now() + BACKUP_POLL_MS;
    // A node with a separate port for administration refuses this call.
    const inspected = await rpc('Cluster/Inspect').catch(() => null);
    if (!inspected) return;

    const isOverdue = inspected.reports.some((report) => report.overdue_backups.length);
    if (!isOverdue) write(warning, '');
    else if (!warning.hasChildNodes()) warning.append(link('/server', '', t('A backup is overdue. See what to do')));
  });
  return warning;
}
