using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Syncs project files that a client has uploaded into a volume, if the volume is empty or contains only an
/// earlier upload. Uploads are never mixed with a task's data, because a stray file can break a database.</summary>
/// <param name="directory">the volume's data directory</param>
/// <param name="entries">the uploaded files, links and folders; each comes after its parent folder</param>
internal sealed class VolumePopulator(string directory, IReadOnlyList<BundleEntry> entries)
{
    /// <summary>The manifest file in the volume: the last upload's digest, then a fingerprint for each entry.</summary>
    private const string ManifestName = UploadNames.Record;

    /// <summary>Stored instead of the digest during a sync, when the volume may mix entries of two uploads.</summary>
    private const string Incomplete = "incomplete";

    private const int MaxDepth = 64;
    private const UnixFileMode ManifestMode = (UnixFileMode)0b110_100_100;

    private readonly string _digest = Hash(Encoding.UTF8.GetBytes(string.Concat(entries.Select(VersionOf))));

    /// <summary>Paths that containers mount as subpaths. Replacing or deleting one would lose writes to it.</summary>
    public IReadOnlyCollection<string> Mounted { get; init; } = [];

    /// <summary>Safe to repeat after an interruption, and while other tasks use the volume.</summary>
    /// <returns>false if the sync is rejected or unfinished: the volume contains a task's data, a task is writing to an
    /// outdated file, or a task mounts an entry that must be deleted</returns>
    public bool Apply(uint user, uint group)
    {
        var manifest = ReadManifest();
        if (manifest[0] == _digest)
            return true;
        if (ReadPreviousUpload(manifest) is not { } present)
            return false;
        var writer = new BundleWriter(directory, user, group);
        // Rewrite only the entries that differ: a running task may have an unchanged file open.
        var outdated = present.ExceptBy(entries.Select(VersionOf), VersionOf).ToList();
        if (!outdated.TrueForAll(entry => entry.Kind == BundleKind.Folder || writer.IsUntouched(entry)))
            return false;
        var removed = outdated.ExceptBy(entries.Select(KindAndPathOf), KindAndPathOf).Reverse().ToList(); // files first
        if (removed.Exists(entry => Mounted.Contains(entry.Name)))
            return false;
        WriteManifest(writer, Incomplete, present.Concat(entries));
        var isComplete = WriteChanges(writer, present, outdated, removed);
        if (isComplete)
            WriteManifest(writer, _digest, entries);
        return isComplete;
    }

    /// <returns>false if a running task prevented one of the changes</returns>
    private bool WriteChanges(
        BundleWriter writer, List<BundleEntry> present, List<BundleEntry> outdated, List<BundleEntry> removed)
    {
        var isComplete = true;
        foreach (var entry in removed)
            isComplete &= writer.TryDelete(entry);
        var replaced = outdated.ToDictionary(KindAndPathOf);
        foreach (var entry in entries.ExceptBy(present.Select(VersionOf), VersionOf))
        {
            var old = replaced.GetValueOrDefault(KindAndPathOf(entry));
            if (entry.Kind == BundleKind.Folder)
                writer.Write(entry);
            else if (old is { Kind: BundleKind.Regular } && Mounted.Contains(old.Name))
                isComplete &= writer.TryOverwrite(old, entry);
            else
                isComplete &= writer.TryReplace(old, entry);
        }
        return isComplete;
    }

    private static string KindAndPathOf(BundleEntry entry) => $"{(int)entry.Kind}/{entry.Name}";

    /// <summary>A key that changes whenever the entry's kind, path, content or mode changes.</summary>
    private static string VersionOf(BundleEntry entry) => $"{Fingerprint(entry)}{(int)entry.Mode}";

    private string[] ReadManifest()
    {
        using var root = VolumeEntry.OpenRoot(directory);
        using var file = root.Open(ManifestName);
        return file is { IsFile: true } && ReadContent(file) is { } content
            ? Encoding.UTF8.GetString(content).Split('\n')
            : [""];
    }

    private static void WriteManifest(BundleWriter writer, string digest, IEnumerable<BundleEntry> listed)
    {
        var lines = listed.Where(entry => entry.Name.Length > 0).Select(Fingerprint).Distinct().Prepend(digest);
        var content = Encoding.UTF8.GetBytes(string.Join('\n', lines));
        writer.Write(new(ManifestName, BundleKind.Regular, ManifestMode, content));
    }

    /// <returns>the entries of the last upload; null if a task has added, changed or deleted a file</returns>
    private List<BundleEntry>? ReadPreviousUpload(string[] manifest)
    {
        var manifestFingerprints = manifest.Skip(1).ToHashSet(StringComparer.Ordinal);
        var found = new List<BundleEntry>();
        var (count, bytes) = (0, 0);
        using var root = VolumeEntry.OpenRoot(directory);
        foreach (var entry in Walk(root, "", depth: 0))
        {
            // A task can forge the manifest, so fixed limits bound the work.
            bytes += entry?.Content.Length ?? 0;
            if (entry is null || ++count > 2 * FileBundle.MaxEntries || bytes > 2 * FileBundle.MaxBytes)
                return null;
            if (manifestFingerprints.Contains(Fingerprint(entry)))
                found.Add(entry);
            else if (entry.Kind != BundleKind.Folder) // engines create folders as mount points
                return null;
        }
        return manifest[0] == Incomplete || found.Count == manifestFingerprints.Count ? found : null;
    }

    /// <returns>all entries below the folder; null stands for one that cannot come from an upload</returns>
    private static IEnumerable<BundleEntry?> Walk(VolumeEntry folder, string prefix, int depth)
    {
        foreach (var path in Directory.EnumerateFileSystemEntries(folder.HandlePath))
        {
            var name = prefix + Path.GetFileName(path);
            if (name is ManifestName or BundleWriter.StagingName)
                continue;
            using var child = folder.Open(Path.GetFileName(path));
            if (child is { IsDirectory: true } && depth < MaxDepth)
            {
                yield return new(name, BundleKind.Folder, child.Mode, []);
                foreach (var entry in Walk(child, name + "/", depth + 1))
                    yield return entry;
            }
            else if (child is { IsFile: true } && ReadContent(child) is { } content)
                yield return new(name, BundleKind.Regular, child.Mode, content);
            else if (child is not null && new FileInfo(path).LinkTarget is { } target)
                yield return new(name, BundleKind.Link, child.Mode, Encoding.UTF8.GetBytes(target));
            else
                yield return null;
        }
    }

    /// <summary>Takes no lock, unlike <see cref="File.OpenRead"/>: a running task may use locks on the file.</summary>
    private static byte[]? ReadContent(VolumeEntry file)
    {
        using var handle = FileCalls.OpenFile(file.HandlePath, followsLink: true);
        var length = handle is null ? long.MaxValue : RandomAccess.GetLength(handle);
        if (length > FileBundle.MaxBytes)
            return null;
        var content = new byte[length];
        return RandomAccess.Read(handle!, content, 0) == length ? content : null;
    }

    /// <summary>Excludes the mode and the owner, because many images change those at startup.</summary>
    private static string Fingerprint(BundleEntry entry) =>
        Hash([(byte)entry.Kind, .. Encoding.UTF8.GetBytes(entry.Name), 0, .. entry.Content]);

    private static string Hash(ReadOnlySpan<byte> data) => Convert.ToHexStringLower(SHA256.HashData(data), 0, 16);
}
