/** One task: how it is, what it uses, how it ended, and its log. */
import { Answer } from './answer.js';
import { ageOf, cluster, tasksOf } from './cluster.js';
import { facts, nodeLink, sign } from './controls.js';
import { Logs } from './logs.js';
import { containerTable, membersOf } from './pod.js';
import { refusalsOf } from './refusals.js';
import { link } from './route.js';
import { can, now as clock, read } from './server.js';
import { isOver, kindOf, reasonOf, roleOf, stateOfTask } from './states.js';
import { TaskTerminal } from './terminal.js';
import { needsUsage, usage } from './usage.js';
import { h } from './view.js';
import { ago, bytes, count, cpus, fullMoment, imageOf, lasting } from './words.js';

/** In milliseconds. */
const PodRefresh = 3_000;

export function taskView([id]) {
    const details = new Answer(() => read(`api/tasks/${encodeURIComponent(id)}`), 'read task');
    const explanation = new Answer(() => read(`api/swarmnet/v1/explain/tasks/${encodeURIComponent(id)}`), 'read task');
    const terminal = new TaskTerminal(id);
    let logs = null;

    function draw() {
        const task = cluster.tasks.get(id);
        if (!task)
            return h(
                'div',
                null,
                h('h1', { tabindex: -1 }, 'Task'),
                h('p', { class: 'empty' }, 'This task is no longer stored. ', link([], null, 'See the map')),
            );
        const service = cluster.services.get(task.ServiceID);
        // The cluster's feed does not report the states of init containers and sidecars.
        const isPolled = membersOf(details.value?.Spec).length > 0 && !isOver(task);
        const more = details.get(isPolled ? `${task.State} ${Math.floor(clock() / PodRefresh)}` : task.State);
        const members = membersOf(more?.Spec);
        logs ??= new Logs(`api/tasks/${task.ID}`, () => cluster.tasks.has(id) && !isOver(cluster.tasks.get(id)), {
            isTerminal: service?.Spec.TaskTemplate?.ContainerSpec?.TTY,
            isSingle: true,
        });
        const kind = kindOf(task);
        const why = kind === 'waiting' ? explanation.get(`${task.State} ${reasonOf(task)}`) : null;
        return h(
            'div',
            null,
            h(
                'p',
                { class: 'way' },
                link(['services'], null, 'Services'),
                ' / ',
                service ? link(['services', service.Spec.Name], null, service.Spec.Name) : 'a removed service',
            ),
            h(
                'header',
                null,
                h('h1', { tabindex: -1 }, task.Name),
                h(
                    'p',
                    { class: 'sum' },
                    sign(kind, stateOfTask(task)),
                    stateOfTask(task) === task.State
                        && h(
                            'span',
                            { title: fullMoment(task.Since) },
                            isOver(task) ? ago(task.time) : `for ${lasting(ageOf(task))}`,
                        ),
                    task.NodeID && h('span', null, 'on ', nodeLink(task.NodeID)),
                ),
            ),
            kind !== 'running'
                && reasonOf(task)
                && reasonOf(task) !== task.State
                && h('p', { class: kind === 'failed' ? 'why bad' : 'why' }, reasonOf(task)),
            why?.Next && refusalsOf(why.Next),
            h(
                'div',
                { class: 'columns' },
                facts([
                    ['Desired state', task.Desired],
                    ['Role', roleOf(task)],
                    [
                        'Exit code',
                        isOver(task) && task.ExitCode !== undefined && task.NodeID ? String(task.ExitCode) : '',
                    ],
                    ['Image', h('span', { class: 'mono' }, imageOf(more?.Spec.ContainerSpec?.Image))],
                    ['Revision', String(task.Revision)],
                    [
                        'Addresses',
                        (more?.NetworksAttachments ?? []).map(one =>
                            h(
                                'div',
                                { key: one.Network.ID },
                                `${one.Network.Spec.Name}: ${(one.Addresses ?? []).join(', ')}`,
                            ),
                        ),
                    ],
                    [
                        'Host ports',
                        (more?.Status.PortStatus?.Ports ?? [])
                            .map(port => `${port.PublishedPort}→${port.TargetPort}`)
                            .join(', '),
                    ],
                    ['Created', more && fullMoment(more.CreatedAt)],
                    [
                        'Container',
                        more?.Status.ContainerStatus?.ContainerID
                            && h('span', { class: 'mono cut' }, more.Status.ContainerStatus.ContainerID),
                    ],
                ]),
                kind === 'running' && can('read usage') && use(task, more),
                others(task),
            ),
            containerTable(members, more?.Status.Containers),
            terminal.draw(kind !== 'unknown' && ['running', 'starting'].includes(task.State), members),
            kind !== 'waiting' && can('read log') && logs.draw(members),
        );
    }

    return {
        get title() {
            return cluster.tasks.get(id)?.Name ?? 'Task';
        },
        draw,
    };
}

/** What it uses now, beside what is kept for it and what it may use. */
function use(task, more) {
    const now = usage.tasks.get(task.ID);
    const { Limits: limits = {}, Reservations: kept = {} } = more?.Spec.Resources ?? {};
    const bounds = (reserved, limit, words) =>
        [reserved && `${words(reserved)} reserved`, limit && `at most ${words(limit)}`].filter(Boolean).join(', ');
    const row = (title, value, limit, kind) =>
        h(
            'div',
            { key: title },
            h('dt', null, title),
            h('dd', null, value, limit && h('span', { class: 'soft' }, ` (${limit})`)),
            kind,
        );
    return h(
        'dl',
        { class: 'facts', attach: needsUsage, 'aria-label': 'Resource usage' },
        row(
            'CPU',
            now?.nanoCpus === undefined || now.nanoCpus === null ? '–' : cpus(now.nanoCpus),
            bounds(kept.NanoCPUs, limits.NanoCPUs, cpus),
        ),
        row('Memory', now ? bytes(now.memory) : '–', bounds(kept.MemoryBytes, limits.MemoryBytes, bytes)),
        row('Processes', now ? String(now.processes) : '–', limits.Pids && `at most ${limits.Pids}`),
        now?.received !== undefined && row('Network', `${bytes(now.received)} in, ${bytes(now.sent ?? 0)} out`),
        now?.read !== undefined && row('Disk', `${bytes(now.read)} read, ${bytes(now.written ?? 0)} written`),
        usage.problem && h('p', { class: 'bad' }, usage.problem),
    );
}

const summaryOf = task => (isOver(task) ? `${task.State} ${ago(task.time)}` : stateOfTask(task));

/** Those that had its place before or have it now. */
function others(task) {
    const all = [...tasksOf(task.ServiceID)]
        .filter(other => other !== task && other.place === task.place)
        .sort((a, b) => b.time - a.time);
    return (
        all.length > 0
        && h(
            'div',
            null,
            h('h2', null, `${count(all.length, 'other task')} in this slot`),
            h(
                'ul',
                { class: 'plain' },
                all
                    .slice(0, 8)
                    .map(other =>
                        h(
                            'li',
                            { key: other.ID },
                            link(['tasks', other.ID], null, sign(kindOf(other), summaryOf(other))),
                            other.Error && h('span', { class: 'soft' }, ` ${other.Error}`),
                        ),
                    ),
            ),
        )
    );
}
