/** The dialogs that back up and restore a volume. */
import { serviceNamed } from './cluster.js';
import { h } from './view.js';
import { ago, fullMoment } from './words.js';

/**
 * @typedef {import('./volumes.js').Volume} Volume
 * @typedef {{ID: string, Time: string, Kind: string, Bytes?: number, OtherCluster?: string, Replaced?: boolean,
 *     BeforeRestore?: boolean, Together?: string[]}} Snapshot
 */

/** @param {Snapshot} snapshot */
export const idOf = snapshot => snapshot.ID.slice(0, 8);

/** @param {Snapshot} snapshot */
export const noteOf = ({ BeforeRestore, Replaced, OtherCluster, Together }) =>
    [
        BeforeRestore && 'taken before a restore',
        Replaced && 'the volume was replaced or emptied',
        OtherCluster && 'taken by another cluster',
        Together?.length && `saved with ${Together.join(', ')}`,
    ]
        .filter(Boolean)
        .join('; ');

/** @param {string} name */
export const backUp = name => ({
    title: `Back up ${name}`,
    permission: 'create volume-backup',
    text: 'A policy that saves files consistently stops the tasks of the volume briefly.',
    command: () => ['volume', 'backup', name],
    verb: 'Back up',
});

const ForceField = {
    name: 'force',
    label: 'If data that the dump overwrites cannot be saved first',
    options: [
        ['', 'Stop the restore'],
        ['force', 'Restore anyway'],
    ],
};

/**
 * @param {Volume} volume
 * @param {string} target the name under which the snapshot is stored
 * @param {Snapshot} snapshot
 */
export function restore(volume, target, snapshot) {
    const replaced = target === volume.Name ? [target, ...(snapshot.Together ?? [])] : [`all members of ${target}`];
    const tasks = volume.Copies.flatMap(copy => copy.UsedBy ?? []);
    const note = noteOf(snapshot);
    return {
        title: `Restore ${volume.Name}`,
        permission: ['update volume-backup', 'update volume', ...(snapshot.Kind === 'dump' ? ['create exec'] : [])],
        services: tasks.map(task => serviceNamed(task.slice(0, task.lastIndexOf('.')))),
        details: () => [
            h(
                'p',
                null,
                `This replaces the contents of ${replaced.join(' and ')} with snapshot ${idOf(snapshot)} of `,
                `${fullMoment(snapshot.Time)} (${ago(snapshot.Time)}). `,
                h('b', null, 'Everything written since then is replaced.'),
            ),
            tasks.length > 0 && h('p', null, `The restore interrupts ${tasks.join(', ')}.`),
            note && h('p', { class: 'warn' }, `About this snapshot: ${note}.`),
        ],
        danger: volume.Name,
        fields: snapshot.Kind === 'dump' ? [ForceField] : [],
        command: (/** @type {{force?: unknown}} */ { force }) => [
            'volume',
            'restore',
            `--snapshot=${idOf(snapshot)}`,
            ...(force ? ['--force'] : []),
            target,
        ],
        verb: 'Restore',
    };
}
