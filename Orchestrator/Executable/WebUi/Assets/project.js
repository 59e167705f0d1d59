/** The files of a project that one deployment sends: only those that its dry runs have asked for. */
import { bytes } from './words.js';

/** Bytes: the server reads 4 MiB at once, and base64 adds a third. */
const MaxBytes = 3_000_000;

/**
 * @typedef {object} Entry
 * @property {File | null} file null for a file or folder that the browser has skipped
 * @property {boolean} isLoose it came without its folder, so it may stand for one path with that base name
 */

/** @param {string} path */
export const baseOf = path => path.slice(path.lastIndexOf('/') + 1);

/**
 * @param {string} path
 * @param {string} folder
 */
const isWithin = (path, folder) => folder === '.' || path === folder || path.startsWith(`${folder}/`);

export class ProjectFiles {
    /** @type {Map<string, Blob>} */
    sent;
    /** @type {Map<string, Entry>} */
    #unsent;

    /**
     * @param {string} name of the Compose file
     * @param {string} text
     * @param {Map<string, Entry>} others by path
     */
    constructor(name, text, others) {
        this.sent = new Map([[name, new Blob([text])]]);
        this.#unsent = new Map([...others].filter(([path]) => path !== name));
    }

    /**
     * @param {string[]} wanted the paths that a dry run did not find, and the folders that it listed
     * @returns {Promise<boolean>} whether there were more files, so that the dry run must be repeated
     */
    async add(wanted) {
        /** @type {Map<string, string>} the path to send, by the path of an entry */
        const paths = new Map();
        for (const [path, { file }] of this.#unsent)
            if (wanted.some(one => isWithin(path, one) || (!file && isWithin(one, path)))) paths.set(path, path);
        for (const path of wanted)
            if (this.#unsent.get(baseOf(path))?.isLoose && !paths.has(baseOf(path)) && !paths.has(path))
                paths.set(baseOf(path), path);
        const added = [...paths.keys()].map(path => this.#unsent.get(path)?.file);
        const size = [...this.sent.values(), ...added].reduce((sum, file) => sum + (file?.size ?? 0), 0);
        if (size > MaxBytes)
            throw new Error(`the files total ${bytes(size)}, but the limit is ${bytes(MaxBytes)}. Use the CLI instead.`);
        for (const [from, to] of paths) {
            this.sent.set(to, await this.#read(from));
            this.#unsent.delete(from);
        }
        return paths.size > 0;
    }

    /**
     * Copies the content, so that the confirmation sends what the preview has sent.
     * @param {string} path
     */
    async #read(path) {
        const file = this.#unsent.get(path)?.file;
        if (!file) throw new Error(`${path} is needed, but was skipped. Remove it from the list, or use the CLI.`);
        try {
            return new Blob([await file.arrayBuffer()]);
        } catch {
            throw new Error(`${path} has changed since it was added, or cannot be read. Add it again.`);
        }
    }
}
