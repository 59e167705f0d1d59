/** All services, and those of a stack together. */
import { cluster } from './cluster.js';
import { createServiceLine } from './commands.js';
import { Growth, badge, filterField, table } from './controls.js';
import { serviceFilter } from './filter.js';
import { quotaSummary } from './namespaces.js';
import { problems } from './problems.js';
import { link, remembered } from './route.js';
import { canDeploy } from './server.js';
import { countOf, isAutoscaled, isJob, modeOf, progressOf, stackOf, updateOf } from './states.js';
import { h } from './view.js';
import { ago, byName, imageOf } from './words.js';

const columns = bad => [
    {
        title: 'Service',
        cell: service => link(['services', service.Spec.Name], { class: 'name' }, service.Spec.Name),
    },
    { title: 'Tasks', cell: service => tasksCell(service) },
    { title: 'Image', cell: service => imageCell(service, 'mono cut') },
    { title: 'State', cell: service => stateCell(service, bad) },
    { title: 'Ports', isLong: true, cell: service => portsOf(service) },
    { title: 'Stack', cell: service => stackLink(service) },
    { title: 'Updated', cell: service => ago(service.UpdatedAt) },
];

export const stackLink = service => stackOf(service) && link(['stacks', stackOf(service)], null, stackOf(service));

/** @param {string} [empty] what to say without rows; the table of one stack has none, and no column for it */
export function serviceTable(rows, growth, empty) {
    const bad = new Map((problems().list ?? []).toReversed().map(one => [one.ServiceID, one]));
    const shown = columns(bad).filter(column => empty || column.title !== 'Stack');
    return table('Services', shown, rows, service => service.ID, growth, empty);
}

export function servicesView() {
    const growth = new Growth();
    return {
        title: 'Services',
        draw() {
            const rows = [...cluster.services.values()]
                .filter(serviceFilter(remembered('filter')))
                .sort((a, b) => byName(a.Spec.Name, b.Spec.Name));
            return h(
                'div',
                null,
                h('h1', { tabindex: -1 }, 'Services'),
                quotaSummary(),
                h(
                    'div',
                    { class: 'tools' },
                    filterField('web, node:host1, label:tier=front', true),
                    link(['tasks'], null, 'List all tasks'),
                    canDeploy() && link(['deploy'], { class: 'button' }, 'Deploy a stack'),
                ),
                serviceTable(
                    rows,
                    growth,
                    cluster.services.size > 0
                        ? 'No services match the filter.'
                        : canDeploy()
                          ? 'There are no services yet. Deploy a Compose file, or create a service: '
                            + createServiceLine()
                          : 'There are no services yet.',
                ),
            );
        },
    };
}

/** During and after a failed update, the tasks run other images than the one in the spec. */
export function imageCell(service, style = 'mono') {
    const wanted = service.Spec.TaskTemplate?.ContainerSpec?.Image;
    const earlier = service.ServiceStatus?.EarlierImages;
    const image = name => h('span', { class: style, title: name }, imageOf(name));
    if (!earlier) return image(wanted);
    const { done, all } = progressOf(service);
    // Without its digest, a tag that has moved would look unchanged.
    const name = earlier.map(imageOf).includes(imageOf(wanted)) ? 'its new digest' : imageOf(wanted);
    return h(
        'span',
        { class: 'images' },
        earlier.map(image),
        h('span', { class: 'warn', title: wanted }, `${done} of ${all} tasks run ${name}`),
    );
}

/** How many run, of how many; a bar says it at a glance. */
export function tasksCell(service) {
    const { running, wanted, completed } = countOf(service);
    const counts = isJob(service)
        ? `${completed} completed${running ? `, ${running} running` : ''}`
        : `${running}/${wanted}`;
    const words = service.OneShot ? `one-shot, ${service.OneShot.State}` : counts;
    return h(
        'span',
        { class: 'tasks' },
        !isJob(service)
            && !service.OneShot
            && h('progress', {
                max: Math.max(1, wanted),
                value: Math.min(running, wanted),
                'aria-hidden': 'true',
                class: running < wanted ? 'warn' : null,
            }),
        words,
        modeOf(service) !== 'replicated' && h('span', { class: 'soft' }, ` ${modeOf(service)}`),
        isAutoscaled(service) && h('span', { class: 'soft' }, wanted ? ' autoscaled' : ' idle'),
    );
}

/** Time alone ends a verification or a crash loop, and the stream does not report that. Problems show crash loops. */
function rolloutBadge(service) {
    const { running, unknown, wanted } = countOf(service);
    const { State: state, Code: code } = service.Rollout ?? {};
    if (state === 'failed' && code !== 'crash_loop') return badge('failed', 'bad');
    if (isJob(service)) return state === 'pending' ? badge('running', 'busy') : badge('OK', 'good');
    if (running < wanted) return unknown > 0 ? badge('unknown', 'warn') : badge('starting', 'busy');
    return state === 'pending' && !code ? badge('converging', 'busy') : badge('OK', 'good');
}

function stateCell(service, bad) {
    const update = updateOf(service);
    if (update && update.state !== 'rollback_completed') {
        const { done, all } = progressOf(service);
        return badge(
            `${update.words}${update.state === 'updating' ? ` ${done}/${all}` : ''}`,
            update.state.endsWith('paused') ? 'warn' : 'busy',
        );
    }
    const problem = bad.get(service.ID);
    if (!problem && service.OneShot) {
        const tones = { completed: 'good', skipped: 'good', failed: 'warn' };
        return badge(service.OneShot.State, tones[service.OneShot.State] ?? 'busy');
    }
    if (!problem) return rolloutBadge(service);
    const words = { service: 'failing', job: 'last run failed', update: update?.words };
    return badge(words[problem.Kind] ?? 'needs attention', problem.Severity === 'critical' ? 'bad' : 'warn');
}

export function portsOf(service) {
    return (service.Endpoint?.Ports ?? [])
        .map(
            port =>
                `${port.PublishedPort ?? '*'}→${port.TargetPort}`
                + (port.Protocol && port.Protocol !== 'tcp' ? `/${port.Protocol}` : ''),
        )
        .join(', ');
}
