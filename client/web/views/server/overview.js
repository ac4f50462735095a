// The operator's first view: which failure the cluster survives, its machines and their disks, and its backups.

import { nodes, rpc } from '../../state/app.js';
import { lastBackups, size } from '../../state/server.js';
import { explain } from '../../texts.js';
import { button, h, lines, section } from '../../ui/dom.js';
import { capital, counted } from '../../ui/format.js';
import { icon } from '../../ui/icons.js';
import { figures } from '../plays/stats.js';
import { addMachine } from './add-machine.js';
import { backupSection } from './backups.js';
import { health, polled } from './parts.js';

/** @import {NodeReport} from '../../calls.js' */
/** @typedef {Awaited<ReturnType<typeof load>>} Status */

/** For each report, a node looks through all its songs. */
const POLL_MS = 5_000;

/** @param {AbortSignal} signal */
export const overview = (signal) => polled(signal, POLL_MS, load, build);

async function load() {
  let problem = '';
  // A node with a separate port for administration refuses some of these.
  const omit = (/** @type {unknown} */ failure) => {
    problem = explain(failure);
    return undefined;
  };
  const [status, failover, inspected, installation] = await Promise.all([
    rpc('Cluster/Status'),
    rpc('Failover/Show').catch(omit),
    rpc('Cluster/Inspect').catch(omit),
    nodes.post('/web/installation', {}).catch(omit),
  ]);
  return { all: status.nodes, failover, reports: inspected?.reports ?? [], installation, problem };
}

/** @param {Status} status */
function build(status) {
  const { all, reports, installation, problem } = status;
  const versions = new Set([installation, ...reports].flatMap((it) => it?.version ?? []));
  const backups = lastBackups(reports, installation);
  const isComplete = !problem && reports.filter(({ disk }) => disk).length === all.length;
  const none = isComplete ? 'Never' : 'Unknown';
  const ids = all.map(({ id }) => id);
  const rows = all.map((node) => machineRow(node, status));
  return [
    survival(status),
    problem && h('p', 'problem', `Some details are missing. ${problem}`),
    figures({
      'Machines up': `${all.filter(({ alive }) => alive).length} of ${all.length}`,
      Version: [...versions].join(', ') || 'Unknown',
      'Last backup': backups[0]
        ? new Date(backups[0].unix * 1000).toLocaleDateString(undefined, { dateStyle: 'medium' })
        : none,
    }),
    section(
      'Machines',
      button('Add a machine', () => addMachine(ids), { glyph: 'add', id: 'add-machine' }),
      h('ul', { id: 'nodes' }, rows),
    ),
    backupSection(backups, isComplete, installation),
  ];
}

/** @param {Status} status */
function survival({ all, failover }) {
  const voters = all.filter(({ role }) => role !== 'learner');
  const count = `Voters that are up: ${voters.filter(({ alive }) => alive).length} of ${voters.length}.`;
  if (!failover) return h('p', { id: 'survival' }, count);
  if (all.length === 1 && failover.has_quorum) return singleMachine();
  const needed = failover.machines.filter((it) => !it.survives_loss).map(({ name }) => `“${name}”`);
  const isSafe = failover.has_quorum && needed.length === 0;
  const missing = [...new Set(failover.machines.map((it) => it.waits_for).filter(Boolean))].join(', and for ');
  const about =
    failover.has_quorum && missing ? `To survive that, it waits for ${missing}.` : failover.overview.join(' ');
  const which = `the machine ${needed.join(' or ')}`;
  const risk = failover.has_quorum ? `The music stops if ${which} fails` : 'Too few machines are running';
  return h(
    'div',
    { id: 'survival', className: isSafe ? 'safe' : '' },
    icon(isSafe ? 'check' : 'warning'),
    h('div', '', h('h2', '', isSafe ? 'The music goes on if any one machine fails' : risk), h('p', 'quiet', about)),
  );
}

/** The usual setup of a home, so it is no warning. */
function singleMachine() {
  const about = 'The music stops while it is off. With three machines, it goes on if any one fails.';
  return h(
    'div',
    { id: 'survival', className: 'single' },
    icon('server'),
    h('div', '', h('h2', '', 'Jam runs on one machine'), h('p', 'quiet', about)),
  );
}

/** @param {Status['all'][number]} node @param {Status} status */
function machineRow({ id, role, address, alive, is_drained, is_edge }, { failover, reports }) {
  const [machine, report] = [failover?.machines.find((it) => it.node === id), reports.find((it) => it.node === id)];
  const title = machine && machine.name !== `node ${id}` ? `${machine.name} (node ${id})` : `Node ${id}`;
  const state = alive ? (is_drained ? 'Drained' : 'Up') : machine?.is_away ? 'Away' : 'Down';
  const learner = is_edge ? 'Edge' : 'No vote yet';
  const details = [role === 'learner' ? learner : capital(role), address, report && `Jam ${report.version}`];
  return h(
    'li',
    '',
    h('div', 'inline', icon('server'), lines(title, ...details), health(state, alive)),
    report && storage(report),
  );
}

/** @param {NodeReport} report */
function storage({ disk, stall, store_problem, songs_missing }) {
  const problems = [
    !disk && 'Its disk did not answer in time.',
    disk?.is_full && 'Its disk is full, so it takes no more songs.',
    stall && `It cannot save changes: ${stall}`,
    store_problem && `The song store has a problem: ${store_problem}`,
    songs_missing > 0 && `It has yet to copy ${counted(songs_missing, 'file')}.`,
  ].map((text) => text && h('p', 'small problem', text));
  if (!disk) return problems;
  const { songs_bytes: songs, log_bytes: log, free_bytes: free } = disk;
  const value = (songs ?? 0) + log;
  const used = `${songs === null ? '' : `Songs ${size(songs)} · `}Database ${size(log)}`;
  return [
    h('progress', { value, max: value + free, ariaLabel: 'Share of the available space that Jam uses' }),
    h('p', 'setting small quiet', h('span', '', used), `${size(free)} free`),
    ...problems,
  ];
}
