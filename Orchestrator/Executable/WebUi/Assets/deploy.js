/** A compose file, and the files that it names: what would change, then the change itself. */
import { act } from './act.js';
import {
    draft,
    fileFlags,
    filesToSend,
    isStackName,
    missingFiles,
    restoreDraft,
    saveDraft,
    takeFiles,
} from './draft.js';
import { filesOf, hasFiles } from './dropped.js';
import { quotaSummary } from './namespaces.js';
import { link } from './route.js';
import { stacks } from './stacks.js';
import { h, redraw } from './view.js';
import { bytes } from './words.js';

/** A mounted folder may have thousands. */
const MostListed = 20;

export function deployView() {
    restoreDraft();
    return { title: 'Deploy', draw };
}

/** The dialog keeps the draft as it is now. */
function deployment(stack) {
    const command = ['stack', 'deploy', ...fileFlags(), ...(draft.prune ? ['--prune'] : []), stack];
    const files = filesToSend();
    return { title: `Deploy ${stack}`, command: () => command, files: () => files, verb: 'Deploy' };
}

/** @returns what prevents a deployment; '' if nothing does */
function obstacle(stack) {
    if (draft.text.trim() === '') return 'Paste or drop a Compose file.';
    if (!isStackName(stack)) return 'Enter the name of the stack.';
    return draft.lacking.length > 0 ? 'Add the missing files again, or remove them from the list.' : '';
}

function fileItem(name, note) {
    function remove() {
        draft.files.delete(name);
        set('lacking', draft.lacking.filter(other => other !== name));
    }
    return h(
        'li',
        { key: name },
        h('code', null, name),
        note,
        h('button', { class: 'small', 'aria-label': `Remove the file ${name}`, onclick: remove }, '×'),
    );
}

function fileList() {
    const items = [
        ...draft.lacking.map(name => fileItem(name, h('span', { class: 'warn' }, ' is missing '))),
        ...[...draft.files].map(([name, { size }]) => fileItem(name, h('span', { class: 'soft' }, ` ${bytes(size)} `))),
    ];
    return [
        items.slice(0, MostListed),
        items.length > MostListed && h('li', { class: 'soft' }, `and ${items.length - MostListed} more`),
    ];
}

function draw() {
    const stack = draft.stack.trim();
    const isName = isStackName(stack);
    return h(
        'div',
        { class: 'deploy', ondragover: allowFiles, ondrop: drop },
        h('h1', { tabindex: -1 }, 'Deploy'),
        quotaSummary(),
        h('p', { class: 'soft' }, 'Paste a Compose file, or drop it here with the files that it refers to.'),
        h(
            'div',
            { class: 'columns' },
            h(
                'section',
                null,
                h(
                    'label',
                    { class: 'field' },
                    h('span', null, 'Stack name'),
                    h('input', {
                        id: 'stack',
                        value: draft.stack,
                        placeholder: 'shop',
                        autocomplete: 'off',
                        spellcheck: 'false',
                        list: 'stacks',
                        oninput: event => set('stack', event.target.value),
                    }),
                    stack !== ''
                        && !isName
                        && h(
                            'small',
                            { class: 'bad' },
                            'Use only letters, digits, - and _, and start with a letter or digit.',
                        ),
                ),
                h(
                    'datalist',
                    { id: 'stacks' },
                    stacks().map(([name]) => h('option', { key: name, value: name })),
                ),
                h(
                    'label',
                    { class: 'field' },
                    h('span', null, 'Compose file'),
                    h('textarea', {
                        id: 'compose',
                        value: draft.text,
                        rows: 18,
                        spellcheck: 'false',
                        placeholder: 'services:\n  web:\n    image: nginx\n    ports: ["80:80"]',
                        oninput: event => set('text', event.target.value),
                        onkeydown: indent,
                    }),
                ),
                h(
                    'div',
                    { class: 'buttons' },
                    h(
                        'label',
                        { class: 'button' },
                        'Choose files…',
                        h('input', {
                            type: 'file',
                            multiple: true,
                            class: 'unseen',
                            onchange: event => {
                                takeFiles({ files: new Map([...event.target.files].map(file => [file.name, file])) });
                                event.target.value = '';
                            },
                        }),
                    ),
                    h(
                        'label',
                        { class: 'choice' },
                        h('input', {
                            type: 'checkbox',
                            checked: draft.prune,
                            onchange: event => set('prune', event.target.checked),
                        }),
                        'Remove services that are not in the file',
                    ),
                ),
                h(
                    'ul',
                    { class: 'plain' },
                    fileList(),
                    missingFiles().map(name =>
                        h(
                            'li',
                            { key: `missing ${name}`, class: 'warn' },
                            'Missing file ',
                            h('code', null, name),
                            ': choose it or drop it here.',
                        ),
                    ),
                ),
                h('p', { role: 'status', class: 'bad' }, draft.problem),
                h(
                    'div',
                    { class: 'buttons' },
                    h(
                        'button',
                        {
                            class: 'main',
                            'aria-haspopup': 'dialog',
                            disabled: obstacle(stack) !== '',
                            onclick: event => act(deployment(stack), event.currentTarget),
                        },
                        'Preview and deploy',
                    ),
                    h('span', { class: 'soft' }, obstacle(stack)),
                    stacks().some(([name]) => name === stack)
                        && link(['stacks', stack], null, `Open the stack ${stack}`),
                ),
            ),
        ),
    );
}

function set(name, value) {
    draft[name] = value;
    saveDraft();
    redraw();
}

/** Text goes into the field that it is dropped on, as everywhere. */
function allowFiles(event) {
    if (hasFiles(event.dataTransfer)) event.preventDefault();
}

function drop(event) {
    if (!hasFiles(event.dataTransfer)) return;
    event.preventDefault();
    takeFiles(filesOf(event.dataTransfer));
}

/** The key Tab leaves the field, as everywhere; new lines begin below the last one. */
function indent(event) {
    if (event.key !== 'Enter' || event.isComposing) return;
    const field = event.target;
    const line = field.value.slice(0, field.selectionStart).split('\n').at(-1);
    const spaces = /^ */.exec(line)[0] + (/:\s*$/.test(line) ? '  ' : '');
    event.preventDefault();
    field.setRangeText(`\n${spaces}`, field.selectionStart, field.selectionEnd, 'end');
    set('text', field.value);
}
