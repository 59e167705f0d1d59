/** A dialog for a change: the manager's plan for it, its command, and the command's output. */
import { commandLine, copy, wasCopied } from './commands.js';
import { stayBelow } from './controls.js';
import { Preview, apply } from './preview.js';
import { can } from './server.js';
import { draw, h, redraw } from './view.js';
import { capital } from './words.js';

const Outdated = 'The cluster has changed since the preview, so nothing was run. Check the new plan.';

let open = null;
let finished = 0;

/** Counts the changes made here, after which lists that the watch stream does not cover are read again. */
export const finishedActs = () => finished;

/**
 * @param offer.title, offer.text what it is about
 * @param offer.permission one or several, without which there is no button
 * @param offer.services those that the change needs control of; the manager reports for each whether the caller has it
 * @param offer.isPossible false removes the button
 * @param offer.fields {name, label, value, type, hint, options}; options are pairs of a value and its label
 * @param offer.details() draws more about the change
 * @param offer.files(values) the blobs, by name, that the command finds in its folder
 * @param offer.addFiles(paths) resolves to true if it has added files that the dry run has asked for
 * @param offer.command(values) words of the command; null while a value is invalid
 * @param offer.needs what makes the values valid
 * @param offer.conflict() resolves to a message if the values rest on something that has changed since the opening
 * @param offer.request(values) calls the API instead of the command; resolves to a function that draws the result
 * @param offer.danger the name to be typed before it goes
 * @param offer.verb of the button
 * @param opener gets the focus back
 */
export function act(offer, opener) {
    const dialog = document.createElement('dialog');
    const one = {
        dialog,
        offer,
        fields: offer.fields ?? [],
        values: {},
        typed: '',
        preview: new Preview(drawAct),
        output: [],
        /** asks, runs, done, failed or unknown */
        state: 'asks',
        message: '',
        stop: new AbortController(),
    };
    for (const field of one.fields) one.values[field.name] = field.value ?? '';
    open = one;
    dialog.addEventListener('close', () => {
        one.stop.abort();
        one.preview.clear();
        if (open === one) open = null;
        dialog.remove();
        (opener.isConnected ? opener : document.querySelector('main h1'))?.focus();
    });
    dialog.setAttribute('aria-labelledby', 'act');
    document.body.append(dialog);
    plan(one);
    dialog.showModal();
    const first = dialog.querySelector('input, select, textarea');
    first?.focus();
    first?.select?.();
}

const isOffered = ({ permission, services = [], isPossible = true }) =>
    isPossible && [permission].flat().every(can) && !services.some(service => service?.Denied);

/**
 * A button that opens the dialog; nothing if the manager would refuse the caller.
 * @param {string | null} kind
 * @param {string | null} title
 */
export const actButton = (label, make, kind = null, title = null) =>
    isOffered(make())
    && h(
        'button',
        {
            class: kind,
            title,
            'aria-label': title,
            'aria-haspopup': 'dialog',
            onclick: event => act(make(), event.currentTarget),
        },
        label,
    );

/** When people go elsewhere. */
export function closeAct() {
    open?.dialog.close();
}

/** Draws the open dialog anew, as the page is. */
export function drawAct() {
    if (open) draw(open.dialog, content(open));
}

function inputOf({ offer, values }) {
    const command = offer.command(values);
    return command && { command, files: offer.files?.(values) ?? new Map(), addFiles: offer.addFiles };
}

/** Replaces the preview by that of the present values. */
function plan(one, waitsForTyping = false) {
    const input = inputOf(one);
    if (input) one.preview.load(input, waitsForTyping);
    else one.preview.clear();
    drawAct();
}

function content(one) {
    const { offer, state, preview } = one;
    const command = offer.command(one.values);
    const asks = state === 'asks';
    const ready = asks && preview.plan && (!offer.danger || one.typed === offer.danger);
    return h(
        'form',
        {
            method: 'dialog',
            novalidate: true,
            onsubmit: event => {
                event.preventDefault();
                if (ready) start(one);
            },
        },
        h('h2', { id: 'act' }, offer.title),
        offer.text && h('p', null, offer.text),
        asks && offer.details?.(),
        // The fields stay in the document, because a script cannot select a file again.
        one.fields.length > 0
            && h(
                'fieldset',
                { hidden: state === 'done', disabled: !asks },
                one.fields.map(field => fieldOf(one, field)),
            ),
        asks && previewOf(one, command),
        asks && offer.danger && confirmation(one),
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
        one.output.length > 0 && outputOf(one.output, { 'aria-label': 'Command output', attach: stayBelow }),
        h('p', { role: 'status', class: `end ${state}` }, one.message),
        h(
            'div',
            { class: 'buttons' },
            h('button', { type: 'button', onclick: () => one.dialog.close() }, asks ? 'Cancel' : 'Close'),
            (state === 'failed' || (asks && command && !preview.plan && !preview.isPending))
                && h('button', { type: 'button', onclick: () => ask(one, '') }, asks ? 'Preview again' : 'Back'),
            asks
                && h('button', { class: offer.danger ? 'main danger' : 'main', disabled: !ready }, offer.verb ?? 'Run'),
        ),
    );
}

function previewOf({ offer, preview }, command) {
    return h(
        'section',
        { 'aria-label': 'Preview', 'aria-live': 'polite', 'aria-busy': String(preview.isPending) },
        !command && h('p', { class: 'soft' }, offer.needs),
        preview.isPending && h('p', { class: 'soft' }, 'Planning the change…'),
        preview.problem && h('p', { class: 'bad' }, `There is no preview: ${preview.problem}`),
        preview.output.length > 0 && outputOf(preview.output, {}),
    );
}

const confirmation = one =>
    h(
        'label',
        { class: 'field' },
        h('span', null, 'Type ', h('b', null, one.offer.danger), ' to confirm'),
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
    );

function fieldOf(one, field) {
    const props = {
        name: field.name,
        value: one.values[field.name],
        oninput: event => {
            one.values[field.name] = field.type === 'file' ? (event.target.files[0] ?? '') : event.target.value;
            one.message = '';
            plan(one, true);
        },
    };
    return h(
        'label',
        { class: 'field' },
        h('span', null, field.label),
        controlOf(field, props),
        field.hint && h('small', null, field.hint),
    );
}

function controlOf(field, props) {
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

const outputOf = (output, props) =>
    h(
        'pre',
        { class: 'output', tabindex: 0, ...props },
        output.map((part, i) => h('span', { key: i, class: part.kind }, part.text)),
    );

/** Returns to the form, which has kept its values. */
function ask(one, message) {
    Object.assign(one, { state: 'asks', message, output: [] });
    plan(one);
}

async function start(one) {
    const { offer } = one;
    const message = 'Running. A change that has started continues if you close this dialog.';
    Object.assign(one, { state: 'runs', message, output: [] });
    drawAct();
    // The field where people were is disabled.
    one.dialog.querySelector('.buttons button').focus();
    const conflict = await offer.conflict?.();
    const outcome = conflict
        ? { state: 'asks', message: conflict }
        : await (offer.request
              ? request(one)
              : apply(inputOf(one), one.preview.plan, one.output, one.stop.signal, drawAct));
    if (outcome.state === 'outdated') ask(one, Outdated);
    else if (outcome.state === 'asks') ask(one, outcome.message);
    else Object.assign(one, outcome);
    finished++;
    drawAct();
    redraw();
}

async function request(one) {
    const shown = one.preview.plan;
    await one.preview.load(inputOf(one));
    if (one.preview.plan !== shown) return { state: 'outdated' };
    try {
        return { state: 'done', message: '', result: await one.offer.request(one.values) };
    } catch (error) {
        return error.status
            ? { state: 'asks', message: capital(error.message) }
            : { state: 'unknown', message: `${capital(error.message)}, so the outcome is unknown.` };
    }
}
