/** The compose file that people are at, and the files that it names. Kept while they look at other views. */
import { textOf } from './dropped.js';
import { ProjectFiles, baseOf } from './project.js';
import { currentNamespace } from './scope.js';
import { session } from './server.js';
import { redraw } from './view.js';

const UsualNames = ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml'];

/** The command reads these only if a flag names them. */
const Override = /^(docker-)?compose\.override\.ya?ml$/;

/** A top-level key of a Compose file or a Kubernetes manifest. */
const MainKey = /^(\{\s*)?["']?(services|include|kind)["']?\s*:/m;

const StorageKey = 'swarmnet-draft';

const emptyDraft = () => ({
    stack: '',
    /** Of the compose file. */
    name: UsualNames[0],
    text: '',
    /** Entries by path: see ProjectFiles. */
    files: new Map(),
    /** The names of the files that a reload has discarded. */
    lacking: [],
    /** The whole text was replaced after the files were added, so they may be those of another project. */
    areFilesInDoubt: false,
    prune: false,
    mergesOverride: false,
    /** Why files were not taken. */
    problem: '',
});

export const draft = emptyDraft();

/** Another credential or namespace does not get the draft. */
const owner = () => `${session.User} ${session.ExpiresAt} ${currentNamespace()}`;

/** Keeps the draft for a reload of this tab, except for the content of the other files, which may be secrets. */
export function saveDraft() {
    const { stack, name, text, prune, mergesOverride } = draft;
    const lacking = [...draft.lacking, ...draft.files.keys()];
    try {
        const saved = { stack, name, text, prune, mergesOverride, lacking };
        sessionStorage.setItem(StorageKey, JSON.stringify([owner(), saved]));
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
    const main = await mainOf(files, folder);
    const text = main ? await textOf(files.get(main)) : draft.text;
    if (text === null) return `${main} is not UTF-8 or UTF-16 text: save it as UTF-8.`;
    // Another compose file is another project, which must not get the name, the variables or the secrets of this one.
    if (main && (draft.text.trim() !== '' || draft.areFilesInDoubt)) Object.assign(draft, emptyDraft());
    Object.assign(draft, { text, name: main ?? draft.name });
    if (main && isStackName(folder)) draft.stack ||= folder;
    // A folder without a compose file is a part of the project.
    const way = folder && !main ? `${folder}/` : '';
    for (const [name, file] of [...files, ...skipped.map(name => [name, null])])
        if (name !== main) draft.files.set(way + name, { file, isLoose: !folder && !name.includes('/') });
    const added = new Set([...draft.files.keys()].flatMap(name => [name, baseOf(name)]));
    draft.lacking = draft.lacking.filter(name => !added.has(name));
    return '';
}

/** The compose file among them: the one with a usual name, else the only one that the draft does not name. */
async function mainOf(files, folder) {
    const isIncluded = name => folder !== '' && draft.text.includes(`${folder}/${name}`);
    const usual = UsualNames.find(name => files.has(name));
    if (usual) return isIncluded(usual) ? undefined : usual;
    const all = [...files.keys()].filter(name => /\.ya?ml$/.test(name) && !Override.test(name));
    if (all.length !== 1) return undefined;
    const [name] = all;
    if (draft.text.trim() === '' || name === draft.name) return name;
    const isNamed = draft.text.includes(baseOf(name));
    return !isNamed && MainKey.test((await textOf(files.get(name))) ?? '') ? name : undefined;
}

/** The draft as it is now. */
export const projectFiles = () => new ProjectFiles(draft.name, draft.text, draft.files);

/** The file that Docker Compose would merge into the compose file, if the draft has one. */
export const overrideName = () =>
    UsualNames.includes(draft.name) ? [...draft.files.keys()].find(name => Override.test(name)) : undefined;

/** Only a command that chooses the compose file itself checks whether it may skip an override file. */
export function fileFlags() {
    const override = overrideName();
    if (override && !draft.mergesOverride) return [];
    return [draft.name, ...(override ? [override] : [])].map(name => `--compose-file=${name}`);
}
