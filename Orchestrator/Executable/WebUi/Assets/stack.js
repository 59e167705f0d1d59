/** One stack: its problems, services, domains, one-shots and history. */
import { actButton } from './act.js';
import { removeStack, runJob } from './acts.js';
import { Attention } from './attention.js';
import { Growth, badge, table } from './controls.js';
import { domainList } from './domains.js';
import { link } from './route.js';
import { serviceTable } from './services.js';
import { stackHistory } from './stackhistory.js';
import { servicesOf } from './stacks.js';
import { stackOf } from './states.js';
import { h } from './view.js';
import { ago, capital, count } from './words.js';

/**
 * @typedef {{RequestedAt: string, Outcome: string, Reason?: string, Abandoned?: boolean}} Run
 * @typedef {import('./domains.js').Service & {Spec: {Name: string}, OneShot?: {State: string, Runs: Run[]}}} Service
 */

/** @type {Record<string, string>} the badge's class for each state of a one-shot that has ended */
const Kinds = { completed: 'good', skipped: 'good', failed: 'bad' };

/** @type {{title: string, isLong?: boolean, cell: (service: Service) => unknown}[]} */
const OneShotColumns = [
    { title: 'One-shot', cell: ({ Spec }) => link(['services', Spec.Name], { class: 'name' }, Spec.Name) },
    { title: 'State', cell: ({ OneShot }) => OneShot && badge(OneShot.State, Kinds[OneShot.State] ?? 'busy') },
    { title: 'Last run', isLong: true, cell: ({ OneShot }) => lastRun(OneShot?.Runs.at(-1)) },
    { title: '', cell: service => actButton('Run', () => runJob(service), 'small', `Run ${service.Spec.Name}`) },
];

/** @param {Run | undefined} run */
const lastRun = run =>
    run
        ? [
              ago(run.RequestedAt),
              run.Abandoned && [' ', badge('abandoned', 'warn')],
              run.Reason && h('div', { class: 'soft' }, capital(run.Reason)),
          ]
        : 'never';

/** @param {string[]} parts of the path, after the view's name */
export function stackView([name]) {
    const attention = new Attention();
    const growth = new Growth();
    const history = stackHistory(name);
    /** @type {Map<string, (service: Service) => unknown>} by service ID */
    const domains = new Map();

    /** @param {Service} service */
    function domainsOf(service) {
        const draw = domains.get(service.ID) ?? domainList();
        domains.set(service.ID, draw);
        return h('div', { key: service.ID }, draw(service));
    }

    /** @param {{Stack?: string, service?: Service}} problem */
    const isOwn = problem => problem.Stack === name || (problem.service && stackOf(problem.service) === name);

    function draw() {
        /** @type {Service[]} */
        const services = servicesOf(name);
        const oneShots = services.filter(service => service.OneShot);
        const sites = services.filter(service => service.Spec.Labels?.['swarmnet.domain']);
        const title = h('h1', { tabindex: -1 }, name);
        if (services.length === 0)
            return h(
                'div',
                null,
                title,
                h('p', { class: 'empty' }, 'There is no such stack. ', link(['stacks'], null, 'See all')),
            );
        return h(
            'div',
            { class: 'sections' },
            h('p', { class: 'way' }, link(['stacks'], null, 'Stacks')),
            h(
                'header',
                null,
                title,
                h('p', { class: 'sum soft' }, count(services.length, 'service')),
                h('div', { class: 'buttons' }, actButton('Remove', () => removeStack(name), 'danger')),
            ),
            attention.draw(isOwn, true),
            sites.length > 0 && [h('h2', null, 'Domains'), sites.map(domainsOf)],
            services.length > oneShots.length && [
                h('h2', null, 'Services'),
                serviceTable(
                    services.filter(service => !service.OneShot),
                    growth,
                ),
            ],
            oneShots.length > 0 && [
                h('h2', null, 'One-shots'),
                table('One-shots', OneShotColumns, oneShots, (/** @type {Service} */ one) => one.ID, growth, ''),
            ],
            h('h2', null, 'History'),
            history(),
        );
    }

    return { title: name, draw };
}
