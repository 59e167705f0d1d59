/** The last lines of a task that has ended: most often they say why. */
import { Answer } from './answer.js';
import { can, read } from './server.js';
import { h } from './view.js';

const Lines = 3;

/** Those that have ended say nothing more, so each is asked once. */
const known = new Map();

export function lastWords(task, count = Lines) {
    if (!can('read log')) return null;
    if (!known.has(task.ID)) {
        if (known.size > 200) known.clear();
        known.set(task.ID, new Answer(() => read(`api/swarmnet/v1/tasks/${task.ID}/last-output`)));
    }
    const lines = known.get(task.ID).get('once')?.Lines.slice(-count);
    return lines?.length > 0 ? h('pre', { class: 'words', 'aria-label': 'Last log lines' }, lines.join('\n')) : null;
}
