using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>The file in a volume that records the last upload of project files. Its first line is the upload's digest.
/// Each further line is the fingerprint of an entry: a hash of its kind, path and content.</summary>
internal sealed class UploadManifest(string digest, HashSet<string> fingerprints)
{
    /// <summary>Stored instead of the digest during a sync, when the volume may mix entries of two uploads.</summary>
    public const string Incomplete = "incomplete";

    private const int MaxDepth = 64;
    private const UnixFileMode Mode = (UnixFileMode)0b110_100_100;

    public string Digest => digest;

    /// <summary>A volume without a readable manifest has an empty one.</summary>
    public static UploadManifest Read(string volume)
    {
        using var root = VolumeEntry.OpenRoot(volume);
        using var file = root.Open(UploadNames.Record);
        var content = file is { IsFile: true } ? ReadContent(file) : null;
        var lines = Encoding.UTF8.GetString(content ?? []).Split('\n');
        return new UploadManifest(lines[0], lines.Skip(1).ToHashSet(StringComparer.Ordinal));
    }

    public static void Write(BundleWriter writer, string digest, IEnumerable<BundleEntry> listed)
    {
        var lines = listed.Where(entry => entry.Name.Length > 0).Select(Fingerprint).Distinct().Prepend(digest);
        var content = Encoding.UTF8.GetBytes(string.Join('\n', lines));
        writer.Write(new(UploadNames.Record, BundleKind.Regular, Mode, content));
    }

    public static string DigestOf(IEnumerable<BundleEntry> upload) =>
        Hash(Encoding.UTF8.GetBytes(string.Concat(upload.Select(VersionOf))));

    /// <summary>A key that changes whenever the entry's kind, path, content or mode changes.</summary>
    public static string VersionOf(BundleEntry entry) => $"{Fingerprint(entry)}{(int)entry.Mode}";

    /// <summary>Whether the manifest lists nothing but folders and empty files.</summary>
    /// <param name="upload">supplies the names, because a fingerprint cannot be decoded</param>
    public bool ListsNoContent(IEnumerable<BundleEntry> upload) =>
        fingerprints.IsSubsetOf(upload.Select(entry => Fingerprint(entry with { Content = [] })));

    /// <summary>Reads the recorded upload from the volume's files.</summary>
    /// <returns>each entry after its parent folder; null if a task has added, changed or deleted a file</returns>
    public List<BundleEntry>? ReadUpload(string volume)
    {
        var found = new List<BundleEntry>();
        var (count, bytes) = (0, 0);
        using var root = VolumeEntry.OpenRoot(volume);
        foreach (var entry in Walk(root, "", depth: 0))
        {
            if (entry is null)
                return null;
            // A task can forge the manifest, so fixed limits bound the work. A sync may leave two uploads' entries.
            count++;
            bytes += entry.Content.Length;
            if (count > 2 * FileBundle.MaxEntries || bytes > 2 * FileBundle.MaxBytes)
                return null;
            if (fingerprints.Contains(Fingerprint(entry)))
                found.Add(entry);
            else if (entry.Kind != BundleKind.Folder) // engines create folders as mount points
                return null;
        }
        // An incomplete manifest lists the entries of both uploads, so some of them are expected to be missing.
        return digest == Incomplete || found.Count == fingerprints.Count ? found : null;
    }

    /// <returns>all entries below the folder; null stands for one that cannot come from an upload</returns>
    private static IEnumerable<BundleEntry?> Walk(VolumeEntry folder, string prefix, int depth)
    {
        foreach (var path in Directory.EnumerateFileSystemEntries(folder.HandlePath))
        {
            var name = prefix + Path.GetFileName(path);
            if (name is UploadNames.Record or BundleWriter.StagingName)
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
