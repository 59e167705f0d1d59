/** The hosts of the cluster. */
import { addLabel, demoteNode, promoteNode, removeLabel, removeNode, setAvailability } from './acts.js';
import { actButton } from './act.js';
import { Answer } from './answer.js';
import { Attention } from './attention.js';
import { UsageCharts } from './charts.js';
import { cluster, tasksOn } from './cluster.js';
import { Growth, badge, facts, filterField, labelBadges, table } from './controls.js';
import { nodeFilter } from './filter.js';
import { link, remembered } from './route.js';
import { currentNamespace, isOneOfSeveral } from './scope.js';
import { can, now, read } from './server.js';
import { isFailedManager, nodeName, roleOfNode, stateOfNode, taskCountsOf } from './states.js';
import { taskTable } from './tasktable.js';
import { needsUsage, usage } from './usage.js';
import { h } from './view.js';
import { byName, bytes, cpus, fullMoment, moment } from './words.js';

const Fresh = 5_000;

function stateBadge(node) {
    if (isFailedManager(node)) return badge('unreachable', 'bad');
    const state = stateOfNode(node);
    return badge(state, state === 'ready' ? 'good' : node.Status.State === 'ready' ? 'warn' : 'bad');
}

function taskCount(node) {
    const { own, others } = taskCountsOf(node);
    return [own, others > 0 && h('span', { class: 'soft' }, ` and ${others} in other namespaces`)];
}

const labelsOf = node => Object.entries(node.Spec.Labels ?? {});

export function nodesView() {
    const growth = new Growth();
    const amount = (node, name, words) =>
        `${words(cluster.reserved.get(node.ID)?.[name] ?? 0)} of ${words(node.Description.Resources?.[name] ?? 0)}`;
    const columns = [
        { title: 'Node', cell: node => link(['nodes', node.ID], { class: 'name' }, nodeName(node)) },
        { title: 'State', cell: stateBadge },
        { title: 'Role', cell: roleOfNode },
        { title: 'Tasks', isNumber: true, cell: taskCount },
        { title: 'CPU reserved', cell: node => amount(node, 'NanoCPUs', cpus) },
        { title: 'Memory reserved', cell: node => amount(node, 'MemoryBytes', bytes) },
        { title: 'Address', cell: node => h('span', { class: 'mono' }, node.Status.Addr) },
        { title: 'Labels', isLong: true, cell: node => labelBadges(node.Spec.Labels) },
    ];
    return {
        title: 'Nodes',
        draw() {
            const rows = [...cluster.nodes.values()]
                .filter(nodeFilter(remembered('filter')))
                .sort((a, b) => byName(nodeName(a), nodeName(b)));
            return h(
                'div',
                null,
                h('h1', { tabindex: -1 }, 'Nodes'),
                h('div', { class: 'tools' }, filterField('host1, state:down, label:disk=ssd', true)),
                table('Nodes', columns, rows, node => node.ID, growth, 'No nodes match the filter.'),
            );
        },
    };
}

export function nodeView([id]) {
    const attention = new Attention();
    const growth = new Growth();
    const explanation = new Answer(() => read(`api/swarmnet/v1/explain/nodes/${encodeURIComponent(id)}`), 'read node');
    let charts = null;

    function draw() {
        const node = cluster.nodes.get(id) ?? [...cluster.nodes.values()].find(one => nodeName(one) === id);
        if (!node)
            return h(
                'div',
                null,
                h('h1', { tabindex: -1 }, id),
                h('p', { class: 'empty' }, 'There is no such node. ', link(['nodes'], null, 'See all')),
            );
        if (charts?.path !== `nodes/${node.ID}`) charts = new UsageCharts(`nodes/${node.ID}`);
        const availability = node.Spec.Availability;
        const more = explanation.get(`${Math.floor(now() / Fresh)} ${node.Status.State}`);
        const since = node.Status.State !== 'ready' && more?.State === node.Status.State && more.Since;
        return h(
            'div',
            { attach: needsUsage },
            h('p', { class: 'way' }, link(['nodes'], null, 'Nodes')),
            h(
                'header',
                null,
                h('h1', { tabindex: -1 }, nodeName(node)),
                h(
                    'p',
                    { class: 'sum' },
                    stateBadge(node),
                    since && h('span', { title: fullMoment(since) }, `since ${moment(since)}`),
                    roleOfNode(node),
                    h('span', { class: 'mono soft' }, node.Status.Addr),
                ),
                h(
                    'div',
                    { class: 'buttons' },
                    availability !== 'active' && actButton('Activate', () => setAvailability(node, 'active')),
                    availability === 'active' && actButton('Pause', () => setAvailability(node, 'pause')),
                    availability !== 'drain' && actButton('Drain', () => setAvailability(node, 'drain')),
                    node.Spec.Role === 'manager'
                        ? actButton('Demote to worker', () => demoteNode(node))
                        : actButton('Promote to manager', () => promoteNode(node)),
                    node.Spec.Role !== 'manager' && actButton('Remove', () => removeNode(node), 'danger'),
                ),
            ),
            attention.draw(one => one.NodeID === node.ID || (one.Kind === 'quorum' && isFailedManager(node)), true),
            h('div', { class: 'columns' }, description(node, more), waiting(more)),
            can('read usage') && h('div', { class: 'node-usage' }, h('h2', null, 'Usage'), charts.draw()),
            h('h2', null, 'Tasks'),
            taskTable([...tasksOn(node.ID)], growth, 'service'),
        );
    }

    return {
        get title() {
            return nodeName(cluster.nodes.get(id)) || id;
        },
        draw,
    };
}

function description(node, more) {
    const { Resources: all = {}, Engine: engine, Platform: platform } = node.Description;
    const kept = cluster.reserved.get(node.ID) ?? {};
    const used = usage.nodes.get(node.ID);
    const users = isOneOfSeveral() ? `the tasks of namespace ${currentNamespace()}` : 'tasks';
    const sums = (words, reserved, use, total) =>
        [
            `${words(reserved ?? 0)} reserved`,
            `${use === undefined || use === null ? '–' : words(use)} used by ${users}`,
            `${words(total ?? 0)} total`,
        ].join(', ');
    return facts([
        ['Status', node.Status.Message],
        ['CPU', sums(cpus, kept.NanoCPUs, used?.nanoCpus, all.NanoCPUs)],
        ['Memory', sums(bytes, kept.MemoryBytes, used?.memory, all.MemoryBytes)],
        [
            'Labels',
            h(
                'span',
                { class: 'labels' },
                labelsOf(node).map(([key, value]) =>
                    h(
                        'span',
                        { key, class: 'badge' },
                        `${key}=${value}`,
                        actButton('×', () => removeLabel(node, key), 'small', `Remove the label ${key}`),
                    ),
                ),
                actButton('Add a label', () => addLabel(node), 'small'),
            ),
        ],
        [
            'Networks',
            node.Status.State === 'ready'
                && more?.Networks
                && (more.Networks.Err
                    ?? (more.Networks.Encrypts ? 'available, with encryption' : 'available, without encryption')),
        ],
        ['Unreachable published ports', more?.Networks?.ClosedPorts?.join(', ')],
        [
            'Runtime',
            engine?.Labels?.['swarmnet.runtime'] === 'process'
                ? 'plain processes'
                : `Docker ${engine?.EngineVersion ?? ''}`,
        ],
        [
            'System',
            [engine?.Labels?.operatingsystem, engine?.Labels?.kernelversion, platform?.Architecture]
                .filter(Boolean)
                .join(', '),
        ],
        ['swarmnet', engine?.Labels?.['swarmnet.version']],
        ['Joined', fullMoment(node.CreatedAt)],
        ['ID', h('span', { class: 'mono' }, node.ID)],
    ]);
}

/** What waits in the cluster, and whether this node would take it. */
function waiting(more) {
    return (
        more?.Waiting.length > 0
        && h(
            'div',
            null,
            h('h2', null, 'Whether pending tasks fit this node'),
            h(
                'ul',
                { class: 'plain' },
                more.Waiting.slice(0, 8).map(one =>
                    h(
                        'li',
                        { key: one.ServiceID },
                        link(['services', one.Name], null, one.Name),
                        ': ',
                        one.Verdict.Fits ? 'fits' : one.Verdict.Detail,
                    ),
                ),
            ),
        )
    );
}
