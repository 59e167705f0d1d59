/** Files that people drop or choose. */

const MostFiles = 2_000;

/** Whether files are dropped, and not text. */
export const hasFiles = transfer => transfer.types.includes('Files');

/**
 * What was dropped, folders with all that is in them.
 * @returns files by name, the folder's name when one came alone (names begin behind it then), and the names of the
 *   entries that were skipped
 */
export async function filesOf(transfer) {
    const dropped = [...transfer.items]
        .filter(item => item.kind === 'file')
        .map(item => item.webkitGetAsEntry() ?? item.getAsFile());
    const alone = dropped.length === 1 && dropped[0].isDirectory;
    const files = new Map();
    const [folders, skipped] = [[], []];
    for (const one of dropped)
        if (one.isDirectory) folders.push([alone ? '' : `${one.name}/`, one]);
        else files.set(one.name, one.isFile ? await fileOf(one) : one);
    // Those further down come last, where the limit may leave some out.
    for (const [way, folder] of folders) {
        const entries = folder.name === 'node_modules' && way ? null : await entriesOf(folder);
        if (!entries || (way && files.size + entries.length > MostFiles)) skipped.push(way.slice(0, -1));
        else if (entries.length > MostFiles) throw new Error(`${folder.name} has more than ${MostFiles} entries`);
        else
            for (const entry of entries)
                if (entry.isFile) files.set(way + entry.name, await fileOf(entry));
                else if (entry.name !== '.git') folders.push([`${way}${entry.name}/`, entry]);
    }
    return { folder: alone ? dropped[0].name : '', files, skipped };
}

const fileOf = entry => new Promise((resolve, reject) => entry.file(resolve, reject));

async function entriesOf(folder) {
    const reader = folder.createReader();
    const all = [];
    while (all.length <= MostFiles) {
        // A browser tells some at a time.
        const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
        if (some.length === 0) break;
        all.push(...some);
    }
    return all;
}

/**
 * The text of a file in UTF-8, or in UTF-16 with a byte order mark.
 * @param {Blob} file
 * @returns {Promise<string | null>} null for other content, in which the reader leaves U+FFFD or NUL
 */
export function textOf(file) {
    return new Promise((resolve, reject) => {
        const reader = new FileReader();
        reader.onload = () => resolve(/[\ufffd\0]/.test(reader.result) ? null : reader.result);
        reader.onerror = () => reject(reader.error);
        reader.readAsText(file);
    });
}
