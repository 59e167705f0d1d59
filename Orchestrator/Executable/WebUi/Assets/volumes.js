/** The named local volumes, with their nodes, users, operations in progress and backups. */
import { Answer } from './answer.js';
import { commandLine } from './commands.js';
import { Growth, badge, filterField, table } from './controls.js';
import { textFilter } from './filter.js';
import { link, remembered } from './route.js';
import { now, read } from './server.js';
import { h } from './view.js';
import { ago, byName, bytes, capital, count, fullMoment, lasting } from './words.js';

/**
 * @typedef {{LastBackup?: string, NextBackup?: string, Overdue?: boolean, Failures?: number, Error?: string,
 *     Warning?: string, LastRestore?: string, RestoreError?: string, NotProven?: string}} Backup
 * @typedef {Record<'ID' | 'NodeID' | 'Node' | 'NodeState' | 'State' | 'EngineName' | 'CreatedAt', string>
 *     & {UsedBy?: string[], Operation?: string, Warning?: string, Advice?: string}} Copy
 * @typedef {{To: string, Phase: string, Message?: string, Bytes?: number, TotalBytes?: number}} Move
 * @typedef {{Name: string, Path?: string, Copies: Copy[], Backup?: Backup, Move?: Move}} Volume
 * @typedef {{name: string, path?: string, copy: Copy, backup?: Backup, move?: Move, isCurrent: boolean}} Row
 */

/** Milliseconds. The watch stream does not report volumes. */
export const Interval = 5_000;

/** @type {Record<string, string>} the badge's class for each state of a copy */
const Kinds = { 'in use': 'good', missing: 'bad', incomplete: 'busy', removing: 'busy' };

/** @type {{title: string, isLong?: boolean, cell: (row: Row) => unknown}[]} */
const Columns = [
    { title: 'Name', cell: row => [link(['volumes', row.name], { class: 'name' }, row.name), note(row.path)] },
    {
        title: 'Node',
        cell: ({ copy }) => [
            copy.NodeState === 'removed' ? copy.Node : link(['nodes', copy.NodeID], null, copy.Node),
            copy.NodeState !== 'ready' && [' ', badge(copy.NodeState, 'bad')],
        ],
    },
    {
        title: 'State',
        isLong: true,
        cell: ({ copy, move, isCurrent }) => [
            badge(copy.State, Kinds[copy.State]),
            copy.Operation && [' ', badge(copy.Operation, 'busy')],
            copy.State === 'stale' && copy.EngineName
                && note(`Docker volume ${copy.EngineName}, created ${fullMoment(copy.CreatedAt)}`),
            note(copy.Warning),
            note(copy.Advice),
            isCurrent && move && note(moveText(move)),
        ],
    },
    {
        title: 'Used by',
        isLong: true,
        cell: ({ copy }) =>
            (copy.UsedBy ?? []).map((task, i) => [
                i > 0 && ', ',
                link(['services', task.slice(0, task.lastIndexOf('.'))], { class: 'unbroken' }, task),
            ]),
    },
    { title: 'Last backup', isLong: true, cell: row => row.isCurrent && lastBackup(row.backup) },
    { title: 'Next backup', cell: row => row.isCurrent && row.backup && nextBackup(row.backup) },
];

/** @param {string | undefined} text */
export const note = text => text && h('div', { class: 'soft' }, capital(text));

/** @param {Move} move */
function moveText({ To, Phase, Message, Bytes, TotalBytes }) {
    if (Phase === 'completed' || Phase === 'cancelled') return undefined;
    const amount = Phase !== 'failed' && TotalBytes ? `, ${bytes(Bytes ?? 0)} of ${bytes(TotalBytes)}` : '';
    return `move${To ? ` to ${To}` : ''}: ${Phase}${amount}${Message ? `: ${Message}` : ''}`;
}

/** @param {Backup | undefined} backup */
export function lastBackup(backup) {
    if (!backup) return h('span', { class: 'soft' }, 'no policy');
    return [
        backup.LastBackup ? ago(backup.LastBackup) : 'never',
        backup.Overdue && [' ', badge('overdue', 'bad')],
        backup.Error && [' ', badge(count(backup.Failures ?? 1, 'failure'), 'bad')],
        backup.RestoreError && [' ', badge('cannot be restored', 'bad')],
        note(backup.Error ?? backup.Warning),
    ];
}

/** @param {Backup} backup */
export const lastRestore = ({ LastRestore: last, RestoreError: error, NotProven: reason }) => [
    last ? ago(last) : 'never',
    error ? [' ', badge('test failed', 'bad')] : reason && [' ', badge('not proven')],
    note(error ?? reason),
];

/** @param {Backup} backup */
export const nextBackup = ({ NextBackup: next }) =>
    next ? h('span', { title: fullMoment(next) }, `in ${lasting(Math.max(0, Date.parse(next) - now()))}`) : 'manual';

/**
 * @param {Volume[]} volumes
 * @param {Growth} growth
 * @param {string} empty what to say without volumes
 */
export function copyTable(volumes, growth, empty) {
    const rows = volumes.flatMap(({ Name, Path, Copies, Backup, Move }) =>
        Copies.map((copy, i) => ({ name: Name, path: Path, copy, backup: Backup, move: Move, isCurrent: i === 0 })),
    );
    const key = (/** @type {Row} */ row) => `${row.copy.NodeID} ${row.copy.ID}`;
    return table('Volumes', Columns, rows, key, growth, empty);
}

export function volumesView() {
    const growth = new Growth();
    const list = new Answer(() => read('api/swarmnet/v1/volumes'));
    const policies = new Answer(() => read('api/swarmnet/v1/volume-backups'), 'read volume-backup');

    function draw() {
        /** @type {Volume[] | undefined} */
        const all = list.get(Math.floor(now() / Interval));
        const rows = (all ?? [])
            .filter(volume => textFilter(remembered('filter'))(volume.Name))
            .sort((a, b) => byName(a.Name, b.Name));
        /** @type {{Volume: string, Status?: Backup[]}[]} */
        const allPolicies = policies.get(Math.floor(now() / Interval)) ?? [];
        const removed = allPolicies
            .filter(({ Volume, Status }) => !Status?.length && !Volume.includes('{{'))
            .map(policy => policy.Volume)
            .filter(name => textFilter(remembered('filter'))(name));
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Volumes'),
            h('div', { class: 'tools' }, filterField('part of a name')),
            all
                ? copyTable(
                      rows,
                      growth,
                      all.length > 0 ? 'No volumes match the filter.' : 'No service has used a named local volume.',
                  )
                : h('p', { class: 'empty' }, list.problem || 'Loading…'),
            removed.length > 0
                && h(
                    'p',
                    { class: 'why' },
                    'These volumes do not exist, but have a backup policy and may have snapshots: ',
                    removed.map((name, i) => [i > 0 && ', ', link(['volumes', name], null, name)]),
                ),
            all?.some(volume => !volume.Backup)
                && h('p', { class: 'soft' }, `To set up backups: ${commandLine(['volume', 'backup', '--help'])}`),
        );
    }

    return { title: 'Volumes', draw };
}
