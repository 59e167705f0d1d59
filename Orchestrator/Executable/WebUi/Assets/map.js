/** The first view: what waits or fails, and every node with its tasks as small cells. */
import { Attention } from './attention.js';
import { ageOf, cluster, kept } from './cluster.js';
import { createServiceLine } from './commands.js';
import { badge, filterField, sign } from './controls.js';
import { nodeFilter, serviceFilter, taskFilter } from './filter.js';
import { quotaSummary } from './namespaces.js';
import { addressOf, link, remember, remembered } from './route.js';
import { canDeploy } from './server.js';
import {
    Kinds,
    Recent,
    isFailedManager,
    kindOf,
    lastFailures,
    nodeName,
    reasonOf,
    roleOfNode,
    stateOfNode,
    stateOfTask,
    taskCountsOf,
} from './states.js';
import { needsUsage, usage } from './usage.js';
import { h, redraw } from './view.js';
import { byName, bytes, count, cpus, fullMoment, imageOf, number } from './words.js';

const Meanings = {
    failed: 'Failed within the last 10 minutes, or not yet replaced by a running task',
    unknown: 'Its node does not report, so it may or may not run',
    waiting: 'Waiting for a node',
    starting: 'Assigned to a node and starting',
    running: 'Running',
    stopping: 'Still running, but being stopped',
    ended: 'Finished or replaced',
};

/** Up to this many tasks are shown with their names. */
const MaxNamed = 60;

/** About a screen of cards. They are filled in the first frame, before the browser has reported which are visible. */
const FirstCards = 12;

export function mapView() {
    const attention = new Attention();
    /** By node: whether its card is in or near the viewport. */
    const near = new Map();
    /** Cells by task: a task that is the same as before is not looked at again. */
    const cells = new WeakMap();
    /** In each group of cells the task that the key Tab leads to: the last one that people were at. */
    const stops = new Map();
    const observer = new IntersectionObserver(
        seen => {
            for (const one of seen) near.set(one.target.dataset.node, one.isIntersecting);
            redraw();
        },
        { rootMargin: '600px' },
    );
    const watched = element => {
        observer.observe(element);
        return () => observer.unobserve(element);
    };

    let showsNames = false;

    function draw() {
        const filter = remembered('filter');
        const hide = remembered('hide') || 'ended';
        const hidden = new Set(hide.split(' '));
        const fits = taskFilter(filter);
        const { groups, counts } = grouped(filter, hide);
        showsNames = [...groups.values()].reduce((sum, tasks) => sum + tasks.length, 0) <= MaxNamed;
        const [fitsNode, fitsService] = [nodeFilter(filter), serviceFilter(filter)];
        const nodes = [...cluster.nodes.values()]
            .sort((a, b) => byName(nodeName(a), nodeName(b)))
            .filter(node => !filter || groups.has(node.ID) || fitsNode(node));
        return h(
            'div',
            { attach: needsUsage },
            h('h1', { tabindex: -1 }, 'Map'),
            quotaSummary(),
            attention.draw(
                ({ service, node, tasks }) =>
                    !filter
                    || tasks.some(fits)
                    || (service ? fitsService(service) : node !== undefined && fitsNode(node)),
            ),
            h(
                'div',
                { class: 'tools' },
                filterField('web, node:host1, label:tier=front', true),
                h(
                    'div',
                    { class: 'legend', role: 'group', 'aria-label': 'Task states to show' },
                    Kinds.map(kind =>
                        h(
                            'button',
                            {
                                key: kind,
                                title: Meanings[kind],
                                'aria-pressed': String(!hidden.has(kind)),
                                onclick: () => toggle(hidden, kind),
                            },
                            h('i', { class: `cell ${kind}`, 'aria-hidden': 'true' }),
                            `${kind} `,
                            h('b', null, number(counts[kind] ?? 0)),
                        ),
                    ),
                ),
            ),
            groups.get('')
                && h(
                    'section',
                    { class: 'node nowhere', 'aria-label': 'Tasks without a node' },
                    h('h3', null, 'No node yet'),
                    cellsOf('', groups.get('')),
                ),
            h(
                'div',
                { class: 'nodes' },
                nodes.map((node, i) => card(node, groups.get(node.ID) ?? [], near.get(node.ID) ?? i < FirstCards)),
            ),
            cluster.services.size === 0
                && h(
                    'p',
                    { class: 'empty' },
                    'There are no services yet. ',
                    canDeploy() && [
                        link(['deploy'], null, 'Deploy a Compose file'),
                        ', or create a service: ',
                        h('code', null, createServiceLine()),
                    ],
                ),
            nodes.length === 0
                && h('p', { class: 'empty' }, filter ? 'Nothing matches the filter.' : 'The cluster has no nodes.'),
        );
    }

    function card(node, tasks, isNear) {
        const state = stateOfNode(node);
        const props = {
            key: node.ID,
            class: `node ${state}`,
            'data-node': node.ID,
            attach: watched,
            'aria-label': nodeName(node),
            // As high as it will be: the page does not jump.
            style: { 'min-height': `${112 + Math.ceil(tasks.length / 18) * 17}px` },
        };
        if (!isNear) return h('section', props);
        const { own, others } = taskCountsOf(node);
        return h(
            'section',
            props,
            h(
                'h3',
                null,
                link(['nodes', node.ID], null, nodeName(node)),
                node.ManagerStatus && badge(roleOfNode(node)),
                isFailedManager(node) && badge('unreachable', 'bad'),
                state !== 'ready' && badge(state, state === 'down' || state === 'unknown' ? 'bad' : 'warn'),
                h('span', { class: 'soft' }, count(own, 'task')),
            ),
            amounts(node),
            cellsOf(node.ID, tasks),
            others > 0 && h('small', { class: 'soft' }, `${number(others)} more in other namespaces`),
        );
    }

    /** @param group the node's id, or '' */
    function cellsOf(group, tasks) {
        const stop = tasks.find(task => task.ID === stops.get(group)) ?? tasks[0];
        return h(
            'div',
            { class: showsNames ? 'cells named' : 'cells', role: 'group', 'aria-label': 'Tasks', onkeydown: walk },
            tasks.map(task => {
                let cell = cells.get(task);
                const kind = kindOf(task); // it also depends on the node
                const look = `${kind} ${showsNames} ${task === stop}`;
                if (cell?.look !== look) {
                    const props = {
                        key: task.ID,
                        class: showsNames ? null : `cell ${kind}`,
                        href: addressOf('tasks', task.ID),
                        tabindex: task === stop ? 0 : -1,
                        'aria-label': `${task.Name}: ${stateOfTask(task)}`,
                        onfocus: () => {
                            stops.set(group, task.ID);
                            redraw();
                        },
                        onpointerenter: event => (event.target.title = titleOf(task, kind)),
                    };
                    cell = h('a', props, showsNames && sign(kind, h('span', null, h('bdi', null, shortName(task)))));
                    cell.look = look;
                    cells.set(task, cell);
                }
                return cell;
            }),
        );
    }

    return { title: 'Map', draw, end: () => observer.disconnect() };
}

/** Tasks that are shown, by node, in the order of their names; '' has those without one. And how many of each kind. */
const grouped = kept((filter, hide) => {
    const fits = taskFilter(filter);
    const hidden = new Set(hide.split(' '));
    const groups = new Map();
    const counts = {};
    const failures = new Set(
        lastFailures(cluster.tasks.values())
            .filter(one => one.isOpen || ageOf(one.task) < Recent)
            .map(one => one.task),
    );
    for (const task of cluster.tasks.values()) {
        if (!fits(task)) continue;
        let kind = kindOf(task);
        if (kind === 'failed' && !failures.has(task)) kind = 'ended';
        counts[kind] = (counts[kind] ?? 0) + 1;
        if (hidden.has(kind)) continue;
        const node = kind === 'waiting' ? '' : (task.NodeID ?? '');
        if (groups.has(node)) groups.get(node).push(task);
        else groups.set(node, [task]);
    }
    for (const tasks of groups.values())
        tasks.sort((a, b) => (a.Name < b.Name ? -1 : a.Name > b.Name ? 1 : a.time - b.time));
    return { groups, counts };
});

/** A global task is named after its node, whose card it is on. */
const shortName = task => (task.NodeID ? task.Name.replace(`.${task.NodeID}`, '') : task.Name);

/** More than its name and state. Made only for the one that somebody points at: there may be thousands. */
function titleOf(task, kind) {
    const service = cluster.services.get(task.ServiceID);
    const image = imageOf(service?.Spec.TaskTemplate?.ContainerSpec?.Image);
    return [
        `${task.Name}: ${kind === 'unknown' ? kind : `${task.State} since ${fullMoment(task.Since)}`}`,
        task.Revision === service?.TemplateRevision ? image : `Revision ${task.Revision}, not the current one`,
        kind === 'running' ? '' : reasonOf(task),
    ]
        .filter(Boolean)
        .join('\n');
}

function toggle(hidden, kind) {
    if (!hidden.delete(kind)) hidden.add(kind);
    // 'none' differs from nothing said, which hides what has ended.
    hidden.delete('none');
    remember('hide', [...hidden].join(' ') || 'none');
}

/** Reserved, used and free, of CPU and of memory. */
function amounts(node) {
    const all = node.Description.Resources;
    const sums = cluster.reserved.get(node.ID) ?? {};
    const used = usage.nodes.get(node.ID);
    const row = (title, total = 0, reserved = 0, use, words) => [
        h('span', { class: 'title' }, title),
        h(
            'span',
            { class: 'meter', 'aria-hidden': 'true' },
            h('i', { style: { width: share(reserved, total) } }),
            h('i', { class: 'used', style: { width: share(use ?? 0, total) } }),
        ),
        h('span', null, words(reserved)),
        h('span', null, use === undefined || use === null ? '–' : words(use)),
        h('span', null, words(Math.max(0, total - reserved))),
    ];
    return h(
        'div',
        { class: 'amounts' },
        h('span'),
        h('span'),
        h('small', null, 'reserved'),
        h('small', { title: 'By the tasks of this namespace' }, 'used'),
        h('small', null, 'free'),
        row('CPU', all.NanoCPUs, sums.NanoCPUs, used?.nanoCpus, cpus),
        row('Memory', all.MemoryBytes, sums.MemoryBytes, used?.memory, bytes),
    );
}

const share = (part, all) => `${all > 0 ? Math.min(100, (100 * part) / all).toFixed(1) : 0}%`;

const Steps = { ArrowRight: 1, ArrowLeft: -1 };

/** One stop for the key Tab in each group; arrows walk among the cells, also up and down. */
function walk(event) {
    const all = [...event.currentTarget.children];
    const at = all.indexOf(event.target);
    let next = all[at + Steps[event.key]] ?? { Home: all[0], End: all.at(-1) }[event.key];
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
        const down = event.key === 'ArrowDown';
        const [x, y] = [event.target.offsetLeft, event.target.offsetTop];
        const rows = all.filter(cell => cell.offsetLeft === x && (down ? cell.offsetTop > y : cell.offsetTop < y));
        next = down ? rows[0] : rows.at(-1);
    }
    if (!next || at < 0) return;
    event.preventDefault();
    next.focus();
}
