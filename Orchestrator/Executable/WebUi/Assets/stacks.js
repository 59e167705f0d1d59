/** The stacks of the cluster, with how their services are. */
import { actButton } from './act.js';
import { removeStack } from './acts.js';
import { cluster } from './cluster.js';
import { link } from './route.js';
import { tasksCell } from './services.js';
import { stackOf } from './states.js';
import { h } from './view.js';
import { byName, count } from './words.js';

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

export function stackList() {
    const all = stacks();
    if (all.length === 0) return h('p', { class: 'soft' }, 'There are no stacks yet.');
    return h(
        'ul',
        { class: 'stacks' },
        all.map(([name, services]) =>
            h(
                'li',
                { key: name },
                h('b', null, name),
                h('span', { class: 'soft' }, ` ${count(services.length, 'service')} `),
                actButton('Remove', () => removeStack(name), 'small danger', `Remove the stack ${name}`),
                h(
                    'ul',
                    { class: 'plain' },
                    services.map(service =>
                        h(
                            'li',
                            { key: service.ID },
                            link(['services', service.Spec.Name], null, service.Spec.Name),
                            ' ',
                            tasksCell(service),
                        ),
                    ),
                ),
            ),
        ),
    );
}
