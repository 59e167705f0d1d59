/** The stacks of the cluster, with how their services are. */
import { cluster } from './cluster.js';
import { Growth, badge, filterField, table } from './controls.js';
import { textFilter } from './filter.js';
import { problems } from './problems.js';
import { link, remembered } from './route.js';
import { canDeploy } from './server.js';
import { countOf, isJob, stackOf } from './states.js';
import { h } from './view.js';
import { ago, byName, count } from './words.js';

/** Services by the name of their stack, in order. */
export function stacks() {
    const all = new Map();
    for (const service of [...cluster.services.values()].sort((a, b) => byName(a.Spec.Name, b.Spec.Name))) {
        const stack = stackOf(service);
        if (all.has(stack)) all.get(stack).push(service);
        else if (stack) all.set(stack, [service]);
    }
    return [...all].sort(([a], [b]) => byName(a, b));
}

/** @returns {any[]} in the order of their names */
export const servicesOf = stack =>
    [...cluster.services.values()]
        .filter(service => stackOf(service) === stack)
        .sort((a, b) => byName(a.Spec.Name, b.Spec.Name));

const Columns = [
    { title: 'Stack', cell: ([name]) => link(['stacks', name], { class: 'name' }, name) },
    { title: 'Services', cell: ([, services]) => count(services.length, 'service') },
    { title: 'State', cell: ([name, services]) => stateOf(name, services) },
    { title: 'Updated', cell: ([, services]) => ago(Math.max(...services.map(one => Date.parse(one.UpdatedAt)))) },
];

/** Critical problems are listed first. */
function stateOf(name, services) {
    const ids = new Set(services.map(service => service.ID));
    const problem = problems().list?.find(one => one.Stack === name || ids.has(one.ServiceID));
    if (problem)
        return badge(
            problem.Kind === 'deployment' ? 'deployment failed' : 'needs attention',
            problem.Severity === 'critical' ? 'bad' : 'warn',
        );
    const counts = services.filter(service => !isJob(service) && !service.OneShot).map(countOf);
    const lacking = counts.filter(({ running, wanted }) => running < wanted);
    if (lacking.some(({ unknown }) => unknown > 0)) return badge('unknown', 'warn');
    const isPending = ({ Rollout }) => Rollout?.State === 'pending' && !Rollout.Code;
    return lacking.length > 0 || services.some(isPending) ? badge('converging', 'busy') : badge('OK', 'good');
}

export function stacksView() {
    const growth = new Growth();

    function draw() {
        const all = stacks();
        return h(
            'div',
            null,
            h('h1', { tabindex: -1 }, 'Stacks'),
            h(
                'div',
                { class: 'tools' },
                filterField('part of a name'),
                canDeploy() && link(['deploy'], { class: 'button' }, 'Deploy a stack'),
            ),
            table(
                'Stacks',
                Columns,
                all.filter(([name]) => textFilter(remembered('filter'))(name)),
                ([name]) => name,
                growth,
                all.length > 0 ? 'No stacks match the filter.' : 'There are no stacks yet.',
            ),
        );
    }

    return { title: 'Stacks', draw };
}
