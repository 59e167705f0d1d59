/** The panel on top of the map: the cluster's problems, with their causes and fixes. */
import { abort, promote, rollBack } from './acts.js';
import { actButton } from './act.js';
import { Answer } from './answer.js';
import { cluster, serviceNamed, tasksOf } from './cluster.js';
import { Growth } from './controls.js';
import { stackFailures } from './failures.js';
import { lastWords } from './lastwords.js';
import { problems } from './problems.js';
import { refusalsOf } from './refusals.js';
import { link } from './route.js';
import { currentNamespace, isOneOfSeveral } from './scope.js';
import { can, now, read } from './server.js';
import { rollBackStack } from './stackhistory.js';
import { isBad, isWanted, kindOf, modeOf, nodeName, stackOf } from './states.js';
import { h } from './view.js';
import { count, lasting } from './words.js';

/** An explanation looks at every node: not for each change of a busy cluster. */
const Fresh = 5_000;

export class Attention {
    /** On a phone the map below is to be in reach. */
    growth = new Growth(innerWidth < 760 ? 3 : 8);
    explanations = new Map();
    /** By stack: draws the tasks that have failed its deployment. */
    failures = new Map();

    /** @param isQuiet nothing to say when all is well */
    draw(fits, isQuiet = false) {
        const { list, error } = problems();
        if (error && !isQuiet)
            return h('section', { class: 'attention' }, h('p', { class: 'why' }, `Cannot list the problems: ${error}`));
        if (!list) return null;
        const fitting = list.map(one => withObjects(one)).filter(one => fits(one));
        // A cause names what it affects.
        const ids = new Set(fitting.map(one => one.ID));
        const all = fitting.filter(one => !ids.has(one.CausedBy));
        const shown = new Set(all.slice(0, this.growth.limit).map(one => one.ID));
        for (const key of this.explanations.keys()) if (!shown.has(key)) this.explanations.delete(key);
        if (all.length === 0 && isQuiet) return null;
        const hidden = isQuiet ? 0 : list.filter(one => !ids.has(one.ID) && !ids.has(one.CausedBy)).length;
        const hiddenText = `The filter hides ${count(hidden, 'problem')}`;
        const noneText = isOneOfSeveral() ? `No problems in namespace ${currentNamespace()}` : 'No problems';
        return h(
            'section',
            { class: list.length > 0 ? 'attention' : 'attention fine', 'aria-labelledby': 'attention' },
            h(
                'h2',
                { id: 'attention' },
                all.length > 0 ? 'Needs attention' : hidden > 0 ? hiddenText : noneText,
                all.length > 0 && h('span', { class: 'count' }, all.length),
            ),
            all.length > 0
                && h(
                    'ul',
                    null,
                    all.slice(0, this.growth.limit).map(one => this.item(one)),
                ),
            all.length > this.growth.limit
                && h(
                    'button',
                    { class: 'more', onclick: () => this.growth.grow() },
                    `Show more (${all.length - this.growth.limit} left)`,
                ),
            all.length > 0 && hidden > 0 && h('p', { class: 'soft' }, `${hiddenText}.`),
        );
    }

    item(one) {
        return h(
            'li',
            { key: one.ID },
            h(
                'div',
                { class: 'what' },
                objectsOf(one).map(([to, name]) => [link(to, { class: 'name' }, name), ' ']),
                one.Summary,
                one.OpenedAt && h('span', { class: 'soft' }, ` · ${lasting(now() - Date.parse(one.OpenedAt))}`),
            ),
            this.placement(one) ?? [h('p', { class: 'why' }, one.Cause), h('p', { class: 'soft' }, `Fix: ${one.Fix}`)],
            one.Affects && h('p', null, 'Affects ', one.Affects.map(affected)),
            one.service && actions(one),
            one.Stack && this.deployment(one),
        );
    }

    deployment({ Stack: stack, Fix: fix }) {
        if (!this.failures.has(stack)) this.failures.set(stack, stackFailures(stack));
        return [
            this.failures.get(stack)(),
            fix.includes('swarmnet stack rollback')
                && h('p', { class: 'help' }, actButton('Roll back', () => rollBackStack(stack))),
        ];
    }

    /** As swarmnet explain has it: why each kind of node refuses, and what would make one fit. */
    placement(one) {
        const waiting = one.Kind === 'service' ? one.tasks.filter(task => kindOf(task) === 'waiting') : [];
        // A global service gets no task for a node that does not fit.
        const hasNoNode =
            one.Kind === 'service' && one.service && modeOf(one.service) === 'global' && !one.tasks.some(isWanted);
        if (waiting.length === 0 && !hasNoNode) return null;
        if (!this.explanations.has(one.ID))
            this.explanations.set(
                one.ID,
                new Answer(() => read(`api/swarmnet/v1/explain/services/${one.ServiceID}`), 'read service'),
            );
        const next = this.explanations.get(one.ID).get(`${Math.floor(now() / Fresh)} ${waiting.length}`)?.Next;
        return next && !next.Fitting && next.Refusals.length > 0 ? refusalsOf(next) : null;
    }
}

/** Pairs of a path and a name. */
const objectsOf = ({ ID: id, Kind: kind, Stack: stack, Volume: volume, service, node }) =>
    [
        stack && [['stacks', stack], stack],
        service && [['services', service.Spec.Name], service.Spec.Name],
        volume && !volume.includes('{{') && [['volumes', volume], volume],
        node && [['nodes', node.ID], nodeName(node)],
        kind === 'credential' && can('read user') && [['users'], id.slice(kind.length + 1)],
    ].filter(Boolean);

const affected = (name, i) => [i > 0 && ', ', link([serviceNamed(name) ? 'services' : 'volumes', name], null, name)];

/** The managers advise a rollback only after a recent change. */
function rollBackButton(service, fix) {
    if (fix.includes('swarmnet stack rollback')) return actButton('Roll back', () => rollBackStack(stackOf(service)));
    return fix.includes('swarmnet service rollback') && actButton('Roll back', () => rollBack(service));
}

function withObjects(problem) {
    const service = cluster.services.get(problem.ServiceID);
    const tasks = service ? [...tasksOf(service.ID)] : [];
    return { ...problem, service, tasks, node: cluster.nodes.get(problem.NodeID) };
}

function actions({ Kind: kind, Fix: fix, service, tasks }) {
    if (!['service', 'job', 'update', 'out-of-memory'].includes(kind)) return null;
    const failed = tasks.filter(task => isBad(task)).reduce((a, b) => (b.time > (a?.time ?? 0) ? b : a), null);
    const isPaused = kind === 'update' && service.UpdateStatus?.State.endsWith('paused');
    if (!failed && !isPaused) return null;
    return [
        failed && lastWords(failed),
        h(
            'p',
            { class: 'help' },
            failed && link(['tasks', failed.ID], { class: 'button' }, 'View task'),
            can('read log') && link(['services', service.Spec.Name, 'logs'], { class: 'button' }, 'Logs'),
            kind === 'service' && failed.Revision === service.TemplateRevision && rollBackButton(service, fix),
            isPaused && [
                actButton('Continue update', () => promote(service)),
                actButton('Abort update', () => abort(service)),
                link(['services', service.Spec.Name, 'history'], { class: 'button' }, 'View changes'),
            ],
        ),
    ];
}
