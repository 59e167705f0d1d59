/** What a service was, and what each change of it changed. */
import { rollBack } from './acts.js';
import { actButton } from './act.js';
import { badge } from './controls.js';
import { h } from './view.js';
import { ago, fullMoment, imageOf } from './words.js';

/** Of a longer value, the start that it shares with the other one is cut. */
const Longest = 400;

/** Characters that are kept before the difference. */
const Context = 40;

function excerpt(value, other = '') {
    let same = 0;
    while (same < value.length && value[same] === other[same]) same++;
    const isLong = Math.max(value.length, other.length) > Longest;
    return isLong && same > Context ? `…${value.slice(same - Context)}` : value;
}

export const fieldChange = (change, i) =>
    h(
        'li',
        { key: i },
        h('span', { class: 'field' }, change.Subject ?? change.Field.replace(/^TaskTemplate\.(ContainerSpec\.)?/, '')),
        change.Before !== undefined && h('del', null, excerpt(change.Before, change.After)),
        change.After !== undefined && h('ins', null, excerpt(change.After, change.Before)),
    );

export function history(service, revisions, problem) {
    if (!revisions) return h('p', { class: 'empty' }, problem || 'Loading…');
    return h(
        'ol',
        { class: 'history' },
        revisions.toReversed().map(revision =>
            h(
                'li',
                { key: revision.Number },
                h(
                    'div',
                    { class: 'what' },
                    h('b', null, `Revision ${revision.Number}`),
                    revision.Current && badge('current', 'good'),
                    h('span', { class: 'soft', title: fullMoment(revision.CreatedAt) }, ago(revision.CreatedAt)),
                    revision.MadeBy && h('span', { class: 'soft' }, `by ${revision.MadeBy}`),
                    revision.Running > 0 && h('span', { class: 'soft' }, `${revision.Running} running`),
                    !revision.Current
                        && actButton('Roll back to this revision', () => rollBack(service, revision.Number)),
                ),
                revision.Changes
                    ? h(
                          'ul',
                          { class: 'changes' },
                          revision.Changes.map(fieldChange),
                          revision.Changes.length === 0 && h('li', { class: 'soft' }, 'The tasks were restarted.'),
                      )
                    : h('p', { class: 'soft' }, `Oldest stored revision, with image ${imageOf(revision.Image)}`),
            ),
        ),
    );
}
