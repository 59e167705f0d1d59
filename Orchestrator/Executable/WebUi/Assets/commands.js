/** Every change is a command of swarmnet: people can copy it, and the server runs the very same one. */
import { scopeFlags } from './scope.js';
import { redraw } from './view.js';

const quoted = text => (/^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

export const commandLine = command => ['swarmnet', ...scopeFlags(command), ...command].map(quoted).join(' ');

export const createServiceLine = () => commandLine(['service', 'create', '--name', 'web', 'IMAGE']);

let copied = '';

/** What was copied last, for a moment. */
export const wasCopied = text => copied === text;

export async function copy(text) {
    try {
        await navigator.clipboard.writeText(text);
    } catch {
        copyOldWay(text); // browsers have the other one only where the connection is safe
    }
    copied = text;
    redraw();
    setTimeout(() => {
        copied = '';
        redraw();
    }, 1500);
}

function copyOldWay(text) {
    const field = document.createElement('textarea');
    field.value = text;
    (document.querySelector('dialog[open]') ?? document.body).append(field);
    field.select();
    document.execCommand('copy');
    field.remove();
}
