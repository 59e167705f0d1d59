/** The compose file that people are at, and the files that it names. Kept while they look at other views. */
import { textOf } from './dropped.js';
import { currentNamespace } from './scope.js';
import { session } from './server.js';
import { redraw } from './view.js';
import { bytes } from './words.js';

const UsualNames = ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml'];

/** The command reads none of these, but warns about them. */
const Override = /^(docker-)?compose\.override\.ya?ml$/;

/** Bytes: the server reads 4 MiB at once, and files grow by a third on their way. */
const MostBytes = 3_000_000;

const StorageKey = 'swarmnet-draft';

const emptyDraft = () => ({
    stack: '',
    /** Of the compose file. */
    name: UsualNames[0],
    text: '',
    /** Blobs by name. */
    files: new Map(),
    /** The names of files that the project needs, but that a reload has discarded or a limit has left out. */
    lacking: [],
    prune: false,
    /** Why files were not taken. */
    problem: '',
});

export const draft = emptyDraft();

/** Another credential or namespace does not get the draft. */
const owner = () => `${session.User} ${session.ExpiresAt} ${currentNamespace()}`;

/** Keeps the draft for a reload of this tab, except for the content of the other files, which may be secrets. */
export function saveDraft() {
    const { stack, name, text, prune } = draft;
    const lacking = [...draft.lacking, ...draft.files.keys()];
    try {
        sessionStorage.setItem(StorageKey, JSON.stringify([owner(), { stack, name, text, prune, lacking }]));
    } catch {
        sessionStorage.removeItem(StorageKey); // the text exceeds the browser's quota
    }
}

export function restoreDraft() {
    const [savedBy, saved] = JSON.parse(sessionStorage.getItem(StorageKey)) ?? [];
    if (savedBy === owner() && !draft.text && draft.files.size === 0) Object.assign(draft, saved);
}

export const isStackName = text => /^[a-zA-Z0-9][\w-]*$/.test(text);

/** @param found {files, folder, skipped}, or a promise of it: see filesOf */
export async function takeFiles(found) {
    try {
        draft.problem = await take(await found);
    } catch (error) {
        draft.problem = `The files cannot be read: ${error.message}`;
    }
    saveDraft();
    redraw();
}

/** @returns why they are not taken; '' when they are */
async function take({ files, folder = '', skipped = [] }) {
    const main = mainOf([...files.keys()]);
    const text = main ? await textOf(files.get(main)) : draft.text;
    if (text === null) return `${main} is not UTF-8 or UTF-16 text: save it as UTF-8.`;
    // Another compose file is another project, which must not get the name, the variables or the secrets of this one.
    const next = main && draft.text.trim() !== '' ? emptyDraft() : { ...draft, files: new Map(draft.files) };
    Object.assign(next, { text, name: main ?? draft.name });
    if (main && isStackName(folder)) next.stack ||= folder;
    // A folder without a compose file is a part of the project.
    const way = folder && !main ? `${folder}/` : '';
    const others = [...files].filter(([name]) => name !== main).map(([name, file]) => [way + name, file]);
    const mounted = mountedPaths(text);
    const isMounted = name => mounted.some(path => path === '' || name === path || name.startsWith(`${path}/`));
    const wanted = folder && main ? await namedAmong(others, text, isMounted) : others;
    const size = [...new Map([...next.files, ...wanted]).values()].reduce((sum, file) => sum + file.size, 0);
    if (size > MostBytes)
        return `The files total ${bytes(size)}, but the upload limit is ${bytes(MostBytes)}. Use the CLI instead.`;
    // Read at once: a file that is changed later could not be read any more.
    for (const [name, file] of wanted) next.files.set(name, new Blob([await file.arrayBuffer()]));
    const isNeeded = name => isMounted(name) || mounted.some(path => path.startsWith(`${name}/`));
    const unread = skipped.map(name => way + name).filter(isNeeded);
    next.lacking = [...next.lacking.filter(name => !next.files.has(name)), ...unread];
    Object.assign(draft, next);
    return '';
}

/** The compose file among them: the one with a usual name, else the only YAML file that the draft does not name. */
function mainOf(names) {
    const all = names.filter(name => /\.ya?ml$/.test(name) && !Override.test(name));
    const isNamed = name => name !== draft.name && draft.text.includes(baseOf(name));
    return UsualNames.find(name => all.includes(name)) ?? (all.length === 1 && !isNamed(all[0]) ? all[0] : undefined);
}

/** Of a folder only what its compose files may mean: there may be a whole program beside them. */
async function namedAmong(files, text, isMounted) {
    const small = files.filter(([name, file]) => /\.ya?ml$/.test(name) && file.size < MostBytes);
    const texts = [text, ...(await Promise.all(small.map(([, file]) => textOf(file))))].join('\n');
    return files.filter(
        ([name]) => name === '.env' || Override.test(name) || isMounted(name) || texts.includes(baseOf(name)),
    );
}

/** The relative sources of mounts, in the short and the long syntax; '' is the project's folder. */
const mountedPaths = text =>
    [...text.replace(/^\s*#.*/gm, '').matchAll(/[\s"'[,]\.(\/[^\s"':]*)?:\/|source:\s*["']?\.(\/[^\s"',}]*)?/g)].map(
        ([, short, long]) => (short ?? long ?? '').replace(/^\/|\/$/g, ''),
    );

const baseOf = name => name.split('/').at(-1);

/** Files that the text names. Only a look at it: the server says for sure. */
function namedFiles() {
    const named = new Set();
    const places = /(?:^|[\s{,])(?:env_file|file):[ \t]*(\[[^\]]*\]|(?:\n[ \t]*-[ \t]+[^\n:]+(?=\n|$))+|[^\n,}]*)/g;
    for (const [, value] of draft.text.replace(/^\s*#.*/gm, '').matchAll(places))
        for (const one of value.split(/[\n,[\]]/)) {
            const name = one.replace(/^[\s-]*["']?(\.\.?\/)*|["']?\s*(#.*)?$/g, '');
            if (/^[\w.][^$]*$/.test(name)) named.add(name);
        }
    return named;
}

/** A file that came without its folder stands for the one of that name. */
const fileFor = name => draft.files.get(name) ?? draft.files.get(baseOf(name));

export const missingFiles = () =>
    [...namedFiles()].filter(name => !fileFor(name) && !draft.lacking.includes(name));

/** Blobs by name, all that a command finds in its folder. */
export function filesToSend() {
    const files = new Map(draft.files);
    for (const name of namedFiles()) if (fileFor(name)) files.set(name, fileFor(name));
    return files.set(draft.name, new Blob([draft.text]));
}

/** Only a command that chooses the compose file itself warns about an override file. */
export const fileFlags = () =>
    UsualNames.includes(draft.name) && [...draft.files.keys()].some(name => Override.test(name))
        ? []
        : [`--compose-file=${draft.name}`];
