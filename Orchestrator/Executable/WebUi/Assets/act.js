/** A dialog for a change: what will happen, the command for it, and what that says while it runs. */
import { commandLine, copy, wasCopied } from './commands.js';
import { stayBelow } from './controls.js';
import { can, run } from './server.js';
import { draw, h, redraw } from './view.js';

let open = null;
let finished = 0;

/** Counts the changes made here, after which lists that the watch stream does not cover are read again. */
export const finishedActs = () => finished;

/**
 * @param offer.title, offer.text what it is about
 * @param offer.permission one or several, without which there is no button
 * @param offer.fields {name, label, value, type, hint, options}; options are pairs of a value and its label
 * @param offer.details() draws what would change
 * @param offer.files(values) the blobs, by name, that the command finds in its folder
 * @param offer.command(values) words of the command; null while something is missing
 * @param offer.preview(values) the same for one that only tells what would come of it
 * @param offer.request(values) calls the API instead of the command; resolves to a function that draws the result
 * @param offer.danger the name to be typed before it goes
 * @param offer.verb of the button
 */
function act(offer) {
    const dialog = document.createElement('dialog');
    open = {
        dialog,
        offer,
        values: Object.fromEntries((offer.fields ?? []).map(field => [field.name, field.value ?? ''])),
        typed: '',
        output: [],
        state: 'asks',
        stop: new AbortController(),
    };
    dialog.addEventListener('close', () => {
        open.stop.abort();
        open = null;
        dialog.remove();
    });
    dialog.setAttribute('aria-labelledby', 'act');
    document.body.append(dialog);
    drawAct();
    dialog.showModal();
    const first = dialog.querySelector('input, select, textarea');
    first?.focus();
    first?.select?.();
}

/**
 * A button that opens the dialog; nothing for a caller without the permission.
 * @param {string | null} kind
 * @param {string | null} title
 */
export const actButton = (label, make, kind = null, title = null) =>
    [make().permission].flat().every(can)
    && h('button', { class: kind, title, 'aria-label': title, onclick: () => act(make()) }, label);

/** When people go elsewhere. */
export function closeAct() {
    open?.dialog.close();
}

/** Draws the open dialog anew, as the page is. */
export function drawAct() {
    if (open) draw(open.dialog, content(open));
}

function content(one) {
    const { offer, values, state } = one;
    const command = offer.command(values);
    const ready = command && (!offer.danger || one.typed === offer.danger);
    return h(
        'form',
        {
            method: 'dialog',
            onsubmit: event => {
                event.preventDefault();
                if (state === 'asks' && ready) start(one, command);
            },
        },
        h('h2', { id: 'act' }, offer.title),
        offer.text && h('p', null, offer.text),
        state === 'asks' && offer.details?.(),
        // The fields stay during a preview, because a script cannot select a file again.
        (state === 'asks' || one.isPreview) && (offer.fields ?? []).map(field => fieldOf(one, field)),
        state === 'asks'
            && offer.danger
            && h(
                'label',
                { class: 'field' },
                h('span', null, 'Type ', h('b', null, offer.danger), ' to confirm'),
                h('input', {
                    type: 'text',
                    autocomplete: 'off',
                    spellcheck: 'false',
                    value: one.typed,
                    oninput: event => {
                        one.typed = event.target.value;
                        drawAct();
                    },
                }),
            ),
        one.result?.(),
        command
            && !one.result
            && h(
                'div',
                { class: 'command' },
                h('code', null, commandLine(command)),
                h(
                    'button',
                    { type: 'button', onclick: () => copy(commandLine(command)) },
                    wasCopied(commandLine(command)) ? 'Copied' : 'Copy as command',
                ),
            ),
        one.output.length > 0 && outputOf(one.output),
        h('p', { role: 'status', class: `end ${one.problem && offer.request ? 'failed' : state}` }, wordsFor(one)),
        h(
            'div',
            { class: 'buttons' },
            h('button', { type: 'button', onclick: () => one.dialog.close() }, state === 'asks' ? 'Cancel' : 'Close'),
            state === 'asks'
                && offer.preview
                && h(
                    'button',
                    { type: 'button', disabled: !command, onclick: () => start(one, offer.preview(values), true) },
                    'Preview changes',
                ),
            state === 'asks'
                && h(
                    'button',
                    { class: offer.danger ? 'main danger' : 'main', disabled: !ready },
                    offer.verb ?? 'Run',
                ),
        ),
    );
}

function fieldOf(one, field) {
    const props = {
        name: field.name,
        value: one.values[field.name],
        oninput: event => {
            one.values[field.name] = field.type === 'file' ? (event.target.files[0] ?? '') : event.target.value;
            // What a preview has said was about other values.
            Object.assign(one, { output: [], problem: '' });
            drawAct();
        },
    };
    return h(
        'label',
        { class: 'field' },
        h('span', null, field.label),
        inputOf(field, props),
        field.hint && h('small', null, field.hint),
    );
}

function inputOf(field, props) {
    if (field.options)
        return h(
            'select',
            props,
            field.options.map(([value, label]) => h('option', { value }, label)),
        );
    if (field.type === 'textarea')
        return h('textarea', { ...props, rows: 6, autocomplete: 'off', spellcheck: 'false' });
    if (field.type === 'file') return h('input', { type: 'file', name: props.name, oninput: props.oninput });
    return h('input', {
        ...props,
        type: field.type ?? 'text',
        min: field.type === 'number' ? 0 : null,
        // Browsers fill a saved password into a password field despite 'off'.
        autocomplete: field.type === 'password' ? 'new-password' : 'off',
        spellcheck: 'false',
    });
}

/** What a command has said. */
export const outputOf = output =>
    h(
        'pre',
        { class: 'output', tabindex: 0, 'aria-label': 'Command output', attach: stayBelow },
        output.map((part, i) => h('span', { key: i, class: part.kind }, part.text)),
    );

function wordsFor(one) {
    switch (one.state) {
        case 'runs':
            return one.offer.request ? 'Running…' : 'Running. The change continues if you close this dialog.';
        case 'done':
            return one.result ? '' : 'Done.';
        case 'failed':
            return one.problem;
        default:
            return one.problem || (one.output.length > 0 ? 'Nothing has been changed yet.' : '');
    }
}

async function start(one, command, onlyTells = false) {
    Object.assign(one, { state: 'runs', output: [], problem: '', isPreview: onlyTells });
    drawAct();
    // The field where people were has gone.
    if (!one.dialog.contains(document.activeElement)) one.dialog.querySelector('.buttons button').focus();
    if (one.offer.request) await request(one);
    else {
        const files = one.offer.files?.(one.values) ?? new Map();
        const code = await perform(command, files, one.output, one.stop.signal, drawAct);
        if (typeof code === 'string') one.problem = code;
        else if (code !== 0) one.problem = `The command failed with exit code ${code}.`;
        one.state = onlyTells ? 'asks' : one.problem ? 'failed' : 'done';
    }
    finished++;
    drawAct();
    redraw();
}

/** After an error the fields return, so that they can be corrected. */
async function request(one) {
    try {
        Object.assign(one, { result: await one.offer.request(one.values), state: 'done' });
    } catch (error) {
        Object.assign(one, { problem: error.message, state: 'asks' });
    }
}

/**
 * Runs a command, and adds what it says to the output.
 * @returns its exit code, or in words why there is none
 */
export async function perform(command, files, output, signal, changed) {
    try {
        for await (const part of run(command, files, signal)) {
            if (part.ExitCode !== undefined) return part.ExitCode;
            // Progress comes on the same way as errors, which say that they are some.
            const kind = part.Error === undefined ? null : /^Error/m.test(part.Error) ? 'bad' : 'soft';
            output.push({ text: part.Out ?? part.Error, kind });
            changed();
        }
        return 'The connection was lost before the command finished. Changes that have already started continue.';
    } catch (error) {
        return error.name === 'AbortError'
            ? 'Stopped. Changes that have already started continue.'
            : `The command failed: ${error.message}`;
    }
}
