/** The compose file that people are at, and the files that it names. Kept while they look at other views. */
import { textOf } from './dropped.js';
import { redraw } from './view.js';
import { bytes } from './words.js';

export const Main = 'compose.yml';

/** Bytes: the server reads 4 MiB at once, and files grow by a third on their way. */
const MostBytes = 3_000_000;

export const draft = {
    stack: '',
    text: '',
    /** Blobs by name. */
    files: new Map(),
    prune: false,
    /** Why files were not taken. */
    problem: '',
};

export const isStackName = text => /^[a-zA-Z0-9][\w-]*$/.test(text);

/** @param found files by name, and the folder that they were in, if any: {files, folder}, or a promise of it */
export async function takeFiles(found) {
    try {
        const { files, folder = '' } = await found;
        if (isStackName(folder)) draft.stack ||= folder;
        draft.problem = await take(files, folder !== '');
    } catch (error) {
        draft.problem = `The files cannot be read: ${error.message}`;
    }
    redraw();
}

/**
 * @param isFolder they were in a folder, with much that is not meant
 * @returns why they are not taken; '' when they are
 */
async function take(files, isFolder) {
    const main = mainOf([...files.keys()], draft.text.trim() !== '');
    const text = main ? await textOf(files.get(main)) : '';
    if (text === null) return `${main} is not UTF-8 or UTF-16 text: save it as UTF-8.`;
    if (main) draft.text = text;
    const others = [...files].filter(([name]) => name !== main);
    const wanted = isFolder ? await namedAmong(others) : others;
    const size = [...new Map([...draft.files, ...wanted]).values()].reduce((sum, file) => sum + file.size, 0);
    if (size > MostBytes)
        return `The files total ${bytes(size)}, but the upload limit is ${bytes(MostBytes)}. Use the CLI instead.`;
    // Read at once: a file that is changed later could not be read any more.
    for (const [name, file] of wanted) draft.files.set(name, new Blob([await file.arrayBuffer()]));
    return '';
}

/**
 * The compose file among them: the one with a usual name, else the only one of its kind.
 * @param isThere another one is there already, which is replaced only by one with a usual name
 */
function mainOf(names, isThere) {
    const all = names.filter(name => /\.ya?ml$/.test(name));
    return (
        ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml'].find(name => all.includes(name))
        ?? (all.length === 1 && !isThere ? all[0] : undefined)
    );
}

/** Of a folder only what its compose files may mean: there may be a whole program beside them. */
async function namedAmong(files) {
    const small = files.filter(([name, file]) => /\.ya?ml$/.test(name) && file.size < MostBytes);
    const texts = [draft.text, ...(await Promise.all(small.map(([, file]) => textOf(file))))].join('\n');
    return files.filter(([name]) => name === '.env' || texts.includes(baseOf(name)));
}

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

export const missingFiles = () => [...namedFiles()].filter(name => !fileFor(name));

/** Blobs by name, all that a command finds in its folder. */
export function filesToSend() {
    const files = new Map(draft.files);
    for (const name of namedFiles()) if (fileFor(name)) files.set(name, fileFor(name));
    return files.set(Main, new Blob([draft.text]));
}
