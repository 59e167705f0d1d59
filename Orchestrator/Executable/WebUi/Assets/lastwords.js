/** The last lines of a task that has ended: most often they say why. */
import { Answer } from './answer.js';
import { frames } from './frames.js';
import { ask, can } from './server.js';
import { h } from './view.js';

const Lines = 3;

/** Those that have ended say nothing more, so each is asked once. */
const known = new Map();

export function lastWords(task) {
    if (!can('read log')) return null;
    if (!known.has(task.ID)) {
        if (known.size > 200) known.clear();
        known.set(
            task.ID,
            new Answer(async () => {
                const lines = [];
                const answer = await ask(`api/tasks/${task.ID}/logs`, { stdout: 1, stderr: 1, tail: Lines });
                for await (const line of frames(answer)) if (line.kind !== 'problem') lines.push(line.text);
                return lines.slice(-Lines);
            }),
        );
    }
    const lines = known.get(task.ID).get('once');
    return lines?.length > 0 ? h('pre', { class: 'words', 'aria-label': 'Last log lines' }, lines.join('\n')) : null;
}
