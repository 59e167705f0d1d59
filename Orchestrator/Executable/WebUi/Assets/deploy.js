/** A compose file, and the files that it names: what would change, then the change itself. */
import { outputOf, perform } from './act.js';
import { commandLine, copy, wasCopied } from './commands.js';
import { Main, draft, filesToSend, isStackName, missingFiles, takeFiles } from './draft.js';
import { filesOf, hasFiles } from './dropped.js';
import { quotaSummary } from './namespaces.js';
import { link } from './route.js';
import { can, canDeploy } from './server.js';
import { stacks } from './stacks.js';
import { h, redraw } from './view.js';
import { bytes } from './words.js';

const ExitWithChanges = 7;

/** The command that was run last. Kept while people look at other views, as the draft is. */
const last = {
    output: [],
    /** runs, done or failed */
    state: '',
    words: '',
    stop: null,
};

export function deployView() {
    return { title: 'Deploy', draw };
}

function draw() {
    const stack = draft.stack.trim();
    const isName = isStackName(stack);
    const command = verb => ['stack', verb, `--compose-file=${Main}`, ...(draft.prune ? ['--prune'] : []), stack];
    const ready = isName && draft.text.trim() !== '' && last.state !== 'runs' && canDeploy();
    return h(
        'div',
        { class: 'deploy', ondragover: allowFiles, ondrop: drop },
        h('h1', { tabindex: -1 }, 'Deploy'),
        quotaSummary(),
        h('p', { class: 'soft' }, 'Paste a Compose file, or drop it here with the files that it refers to.'),
        !canDeploy() && h('p', { class: 'why' }, 'This session is read-only, so you cannot deploy.'),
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
                    [...draft.files].map(([name, file]) =>
                        h(
                            'li',
                            { key: name },
                            h('code', null, name),
                            h('span', { class: 'soft' }, ` ${bytes(file.size)} `),
                            h(
                                'button',
                                {
                                    class: 'small',
                                    'aria-label': `Remove the file ${name}`,
                                    onclick: () => {
                                        draft.files.delete(name);
                                        redraw();
                                    },
                                },
                                '×',
                            ),
                        ),
                    ),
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
            ),
            h(
                'section',
                null,
                h(
                    'div',
                    { class: 'buttons' },
                    h(
                        'button',
                        { disabled: !ready || !can('plan service'), onclick: () => start(command('diff'), false) },
                        'Preview changes',
                    ),
                    h(
                        'button',
                        { class: 'main', disabled: !ready, onclick: () => start(command('deploy'), true) },
                        'Deploy',
                    ),
                    last.state === 'runs' && h('button', { onclick: () => last.stop.abort() }, 'Stop'),
                ),
                isName
                    && h(
                        'div',
                        { class: 'command' },
                        h('code', null, commandLine(command('deploy'))),
                        h(
                            'button',
                            { onclick: () => copy(commandLine(command('deploy'))) },
                            wasCopied(commandLine(command('deploy'))) ? 'Copied' : 'Copy as command',
                        ),
                    ),
                h('p', { role: 'status', class: `end ${last.state}` }, last.words),
                last.output.length > 0 && outputOf(last.output),
                stacks().some(([name]) => name === stack)
                    && h('p', null, link(['stacks', stack], null, `Open the stack ${stack}`)),
            ),
        ),
    );
}

function set(name, value) {
    draft[name] = value;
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

async function start(command, changes) {
    Object.assign(last, {
        state: 'runs',
        words: changes ? 'Deploying…' : 'Comparing with the cluster…',
        output: [],
        stop: new AbortController(),
    });
    redraw();
    const code = await perform(command, filesToSend(), last.output, last.stop.signal, redraw);
    const fine = code === 0 || (code === ExitWithChanges && !changes);
    last.state = fine ? 'done' : 'failed';
    last.words =
        typeof code === 'string'
            ? code
            : !fine
              ? changes
                  ? `The deployment failed (exit code ${code}). See the output below.`
                  : 'The file cannot be deployed. See the output below.'
              : changes
                ? 'Deployed.'
                : code === 0
                  ? 'Nothing would change.'
                  : 'Deploying would make these changes. Nothing has been changed yet.';
    redraw();
}
