/** One volume: its copies, its backup policy and snapshots, and the actions to back it up and restore it. */
import { actButton, finishedActs } from './act.js';
import { Answer } from './answer.js';
import { Attention } from './attention.js';
import { commandLine } from './commands.js';
import { Growth, badge, facts, table } from './controls.js';
import { link } from './route.js';
import { can, lacks, now, read } from './server.js';
import { h } from './view.js';
import { backUp, idOf, noteOf, restore } from './volumeacts.js';
import { Interval, copyTable, lastBackup, lastRestore, nextBackup, note } from './volumes.js';
import { ago, bytes, capital, fullMoment } from './words.js';

/**
 * @typedef {import('./volumes.js').Volume} Volume
 * @typedef {{Volume: string, Repository: {Location: string}, Consistency: string, Dump?: string, Members?: string,
 *     LastCheck?: {Time: string, Error?: string}}} Policy
 * @typedef {import('./volumeacts.js').Snapshot} Snapshot
 * @typedef {{ID: string, Operation: string, Phase: string, UpdatedAt: string, Waiting?: string, Snapshot?: string,
 *     Error?: string, Warning?: string, Note?: string}} Run
 */

/** @type {Record<string, string>} */
const Methods = { stop: 'files, while the tasks are stopped', live: 'files, while the tasks run', command: 'dump' };

/** @param {Run} run */
const hasEnded = run => run.Phase === 'succeeded' || run.Phase === 'failed';

/** @type {{title: string, isLong?: boolean, cell: (run: Run) => unknown}[]} */
const RunColumns = [
    { title: 'Operation', cell: run => run.Operation },
    { title: 'Result', cell: run => badge(run.Phase, run.Phase === 'failed' ? 'bad' : 'good') },
    { title: 'Ended', cell: run => h('span', { title: fullMoment(run.UpdatedAt) }, ago(run.UpdatedAt)) },
    { title: 'Snapshot', cell: run => run.Snapshot && h('code', null, run.Snapshot.slice(0, 8)) },
    { title: 'Details', isLong: true, cell: run => [run.Error, run.Warning, run.Note].map(note) },
];

/** @param {string[]} parts of the path, after the view's name */
export function volumeView([name]) {
    const attention = new Attention();
    const growth = new Growth(20);
    const runGrowth = new Growth(20);
    const path = `api/swarmnet/v1/volume-backups/${encodeURIComponent(name)}`;
    const volume = new Answer(() => read(`api/swarmnet/v1/volumes/${encodeURIComponent(name)}`));
    const policy = new Answer(() => read(path));
    const runs = new Answer(() => read(`${path}/runs`), 'read volume-backup');
    const snapshots = new Answer(() =>
        read(
            `api/swarmnet/v1/volume-backups/${encodeURIComponent(backupName())}/snapshots`,
            {},
            { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' },
        ),
    );

    /** The dumps of a replicated database have the name of its slot template. */
    const backupName = () => (policy.value?.Members === 'one' ? policy.value.Volume : name);

    function draw() {
        const mark = `${Math.floor(now() / Interval)} ${finishedActs()}`;
        /** @type {Volume | undefined} */
        const current = volume.get(mark);
        return h(
            'div',
            { class: 'sections' },
            h('p', { class: 'way' }, link(['volumes'], null, 'Volumes')),
            h(
                'header',
                null,
                h('h1', { tabindex: -1 }, name),
                h('div', { class: 'buttons' }, current?.Backup && actButton('Back up now', () => backUp(name))),
            ),
            attention.draw((/** @type {{Volume?: string}} */ problem) => problem.Volume === name, true),
            current ? existing(current, mark) : volume.isMissing ? removed(mark) : pending(volume),
            finishedRuns(mark),
        );
    }

    /** @param {Answer} answer */
    const pending = answer => h('p', { class: 'empty' }, capital(answer.problem) || 'Loading…');

    /** @type {(current: Volume, mark: string) => unknown} */
    const existing = (current, mark) => [
        copyTable([current], growth, ''),
        h('h2', null, 'Backups'),
        current.Backup
            ? backups(current, mark)
            : h('p', { class: 'soft' }, `No policy. To set one: ${commandLine(['volume', 'backup', '--help'])}`),
    ];

    /**
     * The policy and the snapshots outlive the volume.
     * @param {string} mark
     */
    function removed(mark) {
        if (!can('read volume-backup') || !policy.get(mark)) return pending(volume);
        return [
            h('p', { class: 'why warn' }, 'This volume does not exist. Restoring a snapshot creates it.'),
            h('h2', null, 'Backups'),
            backups({ Name: name, Copies: [] }, mark),
        ];
    }

    /**
     * @param {Volume} current
     * @param {string} mark
     */
    function backups(current, mark) {
        if (!can('read volume-backup')) return h('p', { class: 'empty' }, lacks('read volume-backup'));
        /** @type {[Policy | undefined, Run[] | undefined]} */
        const [settings, recent] = [policy.get(mark), runs.get(mark)];
        if (!settings || !recent) return pending(settings ? runs : policy);
        const active = recent.findLast(run => !hasEnded(run));
        const status = current.Backup;
        return [
            facts([
                ['Repository', h('code', null, settings.Repository.Location)],
                ['Method', Methods[settings.Consistency] + (settings.Dump ? ` (${settings.Dump})` : '')],
                ['Last backup', status && lastBackup(status)],
                ['Last restore', status && lastRestore(status)],
                ['Next backup', status && nextBackup(status)],
                ['Last verification', lastCheck(settings)],
                ['In progress', active && `${active.Operation}: ${active.Waiting ?? active.Phase}`],
            ]),
            h('h2', null, 'Snapshots'),
            snapshotTable(current, recent),
        ];
    }

    /**
     * @param {Volume} current
     * @param {Run[]} recent
     */
    function snapshotTable(current, recent) {
        // A listing runs restic, so only the end of a backup or restore repeats it.
        /** @type {Snapshot[] | undefined} */
        const all = snapshots.get(recent.findLast(hasEnded)?.ID ?? '');
        const none = 'There are no snapshots yet.';
        if (all) return table('Snapshots', columns(current), all.toReversed(), idOf, growth, none);
        // A missing repository is an error only once something has been saved there.
        const isNew = !recent.some(run => run.Phase === 'succeeded') && /no repository at /.test(snapshots.problem);
        const text = isNew ? `${none} The first backup creates the repository.` : capital(snapshots.problem);
        return h('p', { class: 'empty' }, text || 'Reading the repository…');
    }

    /** @param {string} mark */
    function finishedRuns(mark) {
        /** @type {Run[]} */
        const ended = (runs.get(mark) ?? []).filter(hasEnded).reverse();
        return (
            ended.length > 0 && [
                h('h2', null, 'Recent backups and restores'),
                table('Runs', RunColumns, ended, (/** @type {Run} */ run) => run.ID, runGrowth, ''),
            ]
        );
    }

    /**
     * @param {Volume} current
     * @returns {{title: string, isLong?: boolean, cell: (snapshot: Snapshot) => unknown}[]}
     */
    const columns = current => [
        { title: 'Snapshot', cell: snapshot => h('code', null, idOf(snapshot)) },
        { title: 'Time', cell: ({ Time }) => [fullMoment(Time), h('span', { class: 'soft' }, ` ${ago(Time)}`)] },
        { title: 'Kind', cell: ({ Kind }) => Kind },
        { title: 'Size', cell: ({ Bytes }) => (Bytes ? bytes(Bytes) : '') },
        { title: 'Note', isLong: true, cell: noteOf },
        {
            title: '',
            cell: snapshot =>
                actButton(
                    'Restore',
                    () => restore(current, backupName(), snapshot),
                    'small danger',
                    `Restore snapshot ${idOf(snapshot)}`,
                ),
        },
    ];

    return { title: name, draw };
}

/** @param {Policy} policy */
function lastCheck({ LastCheck: check }) {
    if (!check) return 'never';
    return [
        `${ago(check.Time)} `,
        check.Error ? badge('failed', 'bad') : badge('intact', 'good'),
        check.Error && h('div', { class: 'soft' }, capital(check.Error)),
    ];
}
