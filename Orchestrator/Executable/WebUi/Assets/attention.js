/** The panel on top of the map: what waits or fails, why, and what would help. */
import { abort, promote, rollBack } from './acts.js';
import { actButton } from './act.js';
import { Answer } from './answer.js';
import { Growth } from './controls.js';
import { lastWords } from './lastwords.js';
import { refusalsOf } from './refusals.js';
import { link } from './route.js';
import { can, now, read } from './server.js';
import { nodeName } from './states.js';
import { troubles } from './troubles.js';
import { h } from './view.js';
import { count, lasting } from './words.js';

/** An explanation looks at every node: not for each change of a busy cluster. */
const Fresh = 5_000;

export class Attention {
    /** On a phone the map below is to be in reach. */
    growth = new Growth(innerWidth < 760 ? 3 : 8);
    explanations = new Map();

    /** @param isQuiet nothing to say when all is well */
    draw(fits, isQuiet = false) {
        const all = troubles().filter(one => fits(one));
        const shown = new Set(all.slice(0, this.growth.limit).map(one => one.key));
        for (const key of this.explanations.keys()) if (!shown.has(key)) this.explanations.delete(key);
        if (all.length === 0 && isQuiet) return null;
        return h(
            'section',
            { class: all.length > 0 ? 'attention' : 'attention fine', 'aria-labelledby': 'attention' },
            h(
                'h2',
                { id: 'attention' },
                all.length > 0 ? 'Needs attention' : 'Nothing is pending or failing',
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
        );
    }

    item(one) {
        return h(
            'li',
            { key: one.key },
            h(
                'div',
                { class: 'what' },
                one.service
                    ? link(['services', one.service.Spec.Name], { class: 'name' }, one.service.Spec.Name)
                    : link(['nodes', one.node.ID], { class: 'name' }, nodeName(one.node)),
                ' ',
                titleOf(one),
                h('span', { class: 'soft' }, ` · ${lasting(now() - one.since)}`),
            ),
            this.details(one),
        );
    }

    details(one) {
        switch (one.kind) {
            case 'waiting':
                return this.placement(one);
            case 'failing':
            case 'job':
                return [
                    h('p', { class: 'why' }, one.reason),
                    one.newest && lastWords(one.newest),
                    h(
                        'p',
                        { class: 'help' },
                        one.newest && link(['tasks', one.newest.ID], { class: 'button' }, 'View task'),
                        can('read log')
                            && link(['services', one.service.Spec.Name, 'logs'], { class: 'button' }, 'Logs'),
                        one.kind === 'failing'
                            && one.newest.Revision === one.service.TemplateRevision
                            && one.service.PreviousSpec
                            && actButton('Roll back', () => rollBack(one.service)),
                    ),
                ];
            case 'update':
                return [
                    h('p', { class: 'why' }, one.reason),
                    one.newest && lastWords(one.newest),
                    one.update.state.endsWith('paused')
                        && h(
                            'p',
                            { class: 'help' },
                            actButton('Continue update', () => promote(one.service)),
                            actButton('Abort update', () => abort(one.service)),
                            link(
                                ['services', one.service.Spec.Name, 'history'],
                                { class: 'button' },
                                'View changes',
                            ),
                        ),
                ];
            default:
                return h('p', { class: 'why' }, one.reason);
        }
    }

    /** As swarmnet explain has it: why each kind of node refuses, and what would make one fit. */
    placement(one) {
        if (!this.explanations.has(one.key))
            this.explanations.set(
                one.key,
                new Answer(() => read(`api/swarmnet/v1/explain/services/${one.service.ID}`), 'read service'),
            );
        const answer = this.explanations.get(one.key);
        const next = answer.get(`${Math.floor(now() / Fresh)} ${one.tasks.length}`)?.Next;
        if (!next || next.Fitting > 0 || next.Refusals.length === 0)
            return h('p', { class: 'why' }, next?.Reason ?? one.reason);
        return refusalsOf(next);
    }
}

function titleOf(one) {
    switch (one.kind) {
        case 'waiting':
            return `${count(one.tasks.length, 'task')} waiting for a node`;
        case 'held':
            return `${count(one.tasks.length, 'task')} not running yet (${one.tasks[0].State})`;
        case 'failing':
            if (one.times === 0) return 'keeps failing';
            return one.times > 1 ? `failed ${one.times} times in the last 10 minutes` : 'has failed';
        case 'job':
            return 'failed in its last run';
        case 'update':
            return one.update.words;
        default:
            return one.title;
    }
}
