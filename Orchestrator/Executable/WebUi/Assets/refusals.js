/** Why no node takes a task, and what would make one take it: the words of swarmnet explain. */
import { actButton } from './act.js';
import { proposed } from './acts.js';
import { copy, wasCopied } from './commands.js';
import { nodeLink } from './controls.js';
import { h } from './view.js';
import { byName, count } from './words.js';

const MostNames = 5;

/** Nodes that say the same come together, with what would help at the first of them. */
export function refusalsOf(next) {
    return next.Refusals.map(refusal => [
        h(
            'p',
            { class: 'why' },
            refusal.Summary,
            h('span', { class: 'soft' }, `; retried when ${refusal.Wakes}`),
        ),
        h(
            'ul',
            { class: 'remedies' },
            [...alike(refusal.Shown)].map(([detail, nodes]) =>
                h(
                    'li',
                    { key: detail },
                    nodes.slice(0, MostNames).map((node, i) => [i > 0 && ', ', nodeLink(node.NodeID)]),
                    nodes.length > MostNames && ` and ${count(nodes.length - MostNames, 'more node')}`,
                    `: ${detail}`,
                    remedy(nodes[0]),
                ),
            ),
        ),
    ]);
}

function alike(nodes) {
    const groups = new Map();
    for (const node of nodes.toSorted((a, b) => byName(a.Name, b.Name)))
        groups.set(node.Detail, [...(groups.get(node.Detail) ?? []), node]);
    return groups;
}

/** It may be a command, or a sentence. */
function remedy({ Remedy: text, RemedyArguments: command }) {
    if (!text) return null;
    if (!command) return h('span', { class: 'remedy' }, '→ ', text);
    return h(
        'span',
        { class: 'remedy' },
        h('code', null, text),
        h('button', { onclick: () => copy(text) }, wasCopied(text) ? 'Copied' : 'Copy'),
        actButton('Apply fix', () => proposed(command)),
    );
}
