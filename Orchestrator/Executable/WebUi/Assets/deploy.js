/** A compose file, and the files that it names: what would change, then the change itself. */
import { act } from './act.js';
import { draft, fileFlags, isStackName, overrideName, projectFiles, restoreDraft, saveDraft, takeFiles } from './draft.js';
import { filesOf, hasFiles } from './dropped.js';
import { quotaSummary } from './namespaces.js';
import { link } from './route.js';
import { stacks } from './stacks.js';
import { h, redraw } from './view.js';
import { bytes } from './words.js';

/** A project may have thousands. */
const MostListed = 20;

export function deployView() {
    restoreDraft();
    return { title: 'Deploy', draw };
}

/** The dialog keeps the draft as it is now. */
function deployment(stack) {
    const command = ['stack', 'deploy', ...fileFlags(), ...(draft.prune ? ['--prune'] : []), stack];
    const project = projectFiles();
    return {
        title: `Deploy ${stack}`,
        command: () => command,
        files: () => project.sent,
        addFiles: wanted => project.add(wanted),
        verb: 'Deploy',
    };
}

/** @returns what prevents a deployment; '' if nothing does */
function obstacle(stack) {
    if (draft.text.trim() === '') return 'Paste or drop a Compose file.';
    if (!isStackName(stack)) return 'Enter the name of the stack.';
    if (draft.areFilesInDoubt) return 'Keep or remove the files of the previous text.';
    return draft.lacking.length > 0 ? 'Add the missing files again, or remove them from the list.' : '';
}

function noteReplacement({ target: { value, selectionStart, selectionEnd } }) {
    const isWhole = value.trim() !== '' && value.slice(selectionStart, selectionEnd).trim() === value.trim();
    if (isWhole && draft.files.size > 0) draft.areFilesInDoubt = true;
}

function fileButtons() {
    function removeAll() {
        Object.assign(draft, { files: new Map(), areFilesInDoubt: false });
        set('lacking', []);
    }
    return (
        draft.files.size + draft.lacking.length > 0
        && h(
            'div',
            { class: 'buttons' },
            draft.areFilesInDoubt && h('button', { onclick: () => set('areFilesInDoubt', false) }, 'Keep the files'),
            h('button', { onclick: removeAll }, 'Remove all files'),
        )
    );
}

function fileItem(name, note) {
    function remove() {
        draft.files.delete(name);
        draft.areFilesInDoubt &&= draft.files.size > 0;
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
    const entries = [...draft.files];
    const note = text => h('span', { class: 'soft' }, ` ${text} `);
    const items = [
        ...draft.lacking.map(name => fileItem(name, h('span', { class: 'warn' }, ' is missing '))),
        ...entries.filter(([, { file }]) => !file).map(([name]) => fileItem(name, note('skipped'))),
        ...entries.filter(([, { file }]) => file).map(([name, { file }]) => fileItem(name, note(bytes(file.size)))),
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
        h('p', { class: 'soft' }, 'Paste a Compose file, or drop its folder here. Only the files that it uses are sent.'),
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
                        onbeforeinput: noteReplacement,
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
                    overrideName()
                        && h(
                            'label',
                            { class: 'choice' },
                            h('input', {
                                type: 'checkbox',
                                checked: draft.mergesOverride,
                                onchange: event => set('mergesOverride', event.target.checked),
                            }),
                            `Merge ${overrideName()}`,
                        ),
                ),
                h('ul', { class: 'plain' }, fileList()),
                fileButtons(),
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
