/** The containers of a pod: their names, a selector and a table. */
import { Growth, sign, table } from './controls.js';
import { h } from './view.js';
import { imageOf } from './words.js';

/** The value of the selector for all containers. No container can have this name. */
export const AllContainers = '*';

/**
 * @param {any} template of a service or task
 * @returns {any[]} its init containers and sidecars
 */
export const membersOf = template => template?.Pod?.Containers ?? [];

/**
 * @param {any[]} members from membersOf
 * @param {string} value a name; empty for the main container
 * @param {(value: string) => void} choose
 * @param {boolean} [offersAll]
 */
export function containerSelect(members, value, choose, offersAll = false) {
    if (members.length === 0 && !value) return null;
    const choices = [
        ['', 'main container'],
        ...members.map(one => [one.Name, `${one.Name} (${one.Kind})`]),
        ...(offersAll ? [[AllContainers, 'all containers']] : []),
    ];
    return h(
        'select',
        { 'aria-label': 'Container', value, onchange: (/** @type {any} */ event) => choose(event.target.value) },
        choices.map(([name, words]) => h('option', { key: name, value: name }, words)),
    );
}

/** @param {any} status */
function stateOf(status) {
    if (status.State === 'running') return status.Ready ? sign('running', 'running') : sign('starting', 'not ready');
    if (status.State !== 'exited') return sign('waiting', status.State);
    return sign(status.ExitCode ? 'failed' : 'ended', `exited (${status.ExitCode ?? 'unknown'})`);
}

/**
 * @param {any[]} members from membersOf
 * @param {any[]} [statuses] of a task, in the same order
 */
export function containerTable(members, statuses) {
    if (members.length === 0) return null;
    const rows = members.map((member, i) => ({ ...member, ...statuses?.[i] }));
    /** @type {{title: string, cell: (row: any) => any, isNumber?: boolean, isLong?: boolean}[]} */
    const columns = [
        { title: 'Container', cell: row => row.Name },
        { title: 'Kind', cell: row => row.Kind },
        { title: 'Image', isLong: true, cell: row => h('span', { class: 'mono' }, imageOf(row.ContainerSpec?.Image)) },
    ];
    if (statuses)
        columns.push(
            { title: 'State', cell: stateOf },
            { title: 'Restarts', isNumber: true, cell: row => String(row.Restarts ?? 0) },
        );
    return h(
        'section',
        null,
        h('h2', null, 'Init containers and sidecars'),
        table('Containers', columns, rows, (/** @type {any} */ row) => row.Name, new Growth(), ''),
    );
}
