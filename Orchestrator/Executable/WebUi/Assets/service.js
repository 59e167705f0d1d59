/** One service: its tasks, logs, history and settings, and all that can be done with it. */
import { abort, canScale, promote, removeService, restart, rollBack, runJob, scale, updateImage } from './acts.js';
import { actButton } from './act.js';
import { Answer } from './answer.js';
import { Attention } from './attention.js';
import { UsageCharts } from './charts.js';
import { cluster, serviceNamed, tasksOf } from './cluster.js';
import { Growth, nodeLink } from './controls.js';
import { domainList } from './domains.js';
import { history } from './history.js';
import { Logs } from './logs.js';
import { containerTable, membersOf } from './pod.js';
import { here, link } from './route.js';
import { can, lacks, now, read } from './server.js';
import { imageCell, stackLink, tasksCell } from './services.js';
import { settings } from './settings.js';
import { isJob, progressOf, stackOf, updateOf } from './states.js';
import { taskTable } from './tasktable.js';
import { h } from './view.js';
import { capital } from './words.js';

/** An explanation looks at every node. */
const Fresh = 30_000;

const Tabs = [
    ['', 'Tasks'],
    ['logs', 'Logs', 'read log'],
    ['usage', 'Usage', 'read usage'],
    ['history', 'History', 'read service'],
    ['settings', 'Settings'],
];

export function serviceView([name]) {
    const attention = new Attention();
    const growth = new Growth();
    const revisions = new Answer(
        () => read(`api/swarmnet/v1/services/${serviceNamed(name).ID}/revisions`),
        'read service',
    );
    const networks = new Answer(() => read('api/networks'), 'read network');
    const explanation = new Answer(
        () => read(`api/swarmnet/v1/explain/services/${serviceNamed(name).ID}`),
        'read service',
    );
    const domains = domainList();
    let logs = null;
    let charts = null;

    function draw() {
        const service = serviceNamed(name);
        if (!service)
            return h(
                'div',
                null,
                h('h1', { tabindex: -1 }, name),
                h('p', { class: 'empty' }, 'There is no such service. ', link(['services'], null, 'See all')),
            );
        const tab = here().parts[2] ?? '';
        const job = isJob(service) || Boolean(service.OneShot);
        return h(
            'div',
            null,
            h('p', { class: 'way' }, link(['services'], null, 'Services')),
            h(
                'header',
                null,
                h('h1', { tabindex: -1 }, service.Spec.Name),
                h(
                    'p',
                    { class: 'sum' },
                    tasksCell(service),
                    imageCell(service),
                    stackOf(service) && h('span', { class: 'soft' }, 'stack ', stackLink(service)),
                ),
                h(
                    'div',
                    { class: 'buttons' },
                    canScale(service) && actButton('Scale', () => scale(service)),
                    actButton('Update image', () => updateImage(service)),
                    job ? actButton('Run', () => runJob(service)) : actButton('Restart', () => restart(service)),
                    service.PreviousSpec && actButton('Roll back', () => rollBack(service)),
                    actButton('Remove', () => removeService(service), 'danger'),
                ),
            ),
            domains(service),
            progress(service),
            service.Endpoint?.Ports && closedPorts(explanation.get(Math.floor(now() / Fresh))?.Closed),
            tab === '' && attention.draw(one => one.service?.ID === service.ID && one.Kind !== 'update', true),
            h(
                'nav',
                { class: 'tabs', 'aria-label': service.Spec.Name },
                Tabs.filter(([, , permission]) => !permission || can(permission)).map(([path, title]) =>
                    link(
                        ['services', service.Spec.Name, ...(path ? [path] : [])],
                        { key: path, 'aria-current': path === tab ? 'page' : null },
                        title,
                    ),
                ),
            ),
            content(service, tab),
        );
    }

    function content(service, tab) {
        switch (tab) {
            case 'logs':
                if (!can('read log')) return h('p', { class: 'empty' }, lacks('read log'));
                // Another service may get the same name.
                if (logs?.path !== `api/services/${service.ID}`)
                    logs = new Logs(`api/services/${service.ID}`, () => cluster.services.has(service.ID), {
                        isTerminal: service.Spec.TaskTemplate?.ContainerSpec?.TTY,
                    });
                return h('div', { key: logs.path }, logs.draw(membersOf(service.Spec.TaskTemplate)));
            case 'usage':
                if (charts?.path !== `services/${service.ID}`) charts = new UsageCharts(`services/${service.ID}`);
                return charts.draw();
            case 'history':
                // The counts of running tasks change without a new version.
                return history(
                    service,
                    revisions.get(`${service.Version.Index} ${Math.floor(now() / Fresh)}`),
                    revisions.problem,
                );
            case 'settings':
                return settings(service, networks.get('once'));
            default:
                return h(
                    'div',
                    { key: 'tasks' },
                    taskTable([...tasksOf(service.ID)], growth, 'node'),
                    containerTable(membersOf(service.Spec.TaskTemplate)),
                );
        }
    }

    return { title: name, draw };
}

/** Nodes where something else has the port, or that carry no networks. */
const closedPorts = closed =>
    closed?.length > 0
    && h(
        'section',
        { class: 'attention' },
        h('h2', null, 'Published ports are unreachable on some nodes'),
        h(
            'ul',
            null,
            closed.map(node => h('li', { key: node.NodeID }, nodeLink(node.NodeID), ': ', node.Why)),
        ),
    );

function progress(service) {
    const update = updateOf(service);
    if (!update || update.state === 'rollback_completed') return null;
    const { done, all } = progressOf(service);
    return h(
        'section',
        { class: 'progress', role: 'status' },
        h('b', null, capital(update.words)),
        ` ${done} of ${all} tasks `,
        h('progress', { max: Math.max(1, all), value: done, 'aria-label': 'Progress' }),
        h('span', { class: 'soft' }, update.message),
        h(
            'span',
            { class: 'buttons' },
            (update.state.endsWith('paused') || service.UpdateStatus.Code === 'canary_analysis')
                && actButton('Continue update', () => promote(service)),
            !update.state.startsWith('rollback') && actButton('Abort update', () => abort(service)),
        ),
    );
}
