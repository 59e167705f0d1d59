using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Client.ProjectPaths;

/// <summary>Hashes the names and contents of the files at a path. A copy of the same files has the same digest, and
/// empty folders do not count, because Docker creates them as mount points.</summary>
internal sealed class TreeDigest(CliContext host, IReadOnlySet<string> excluded, IncrementalHash hash)
{
    private const int MaxEntries = 100_000;

    /// <summary>A larger file, such as a dump, is compared by its size and modification time.</summary>
    private const long MaxFileBytes = 4 << 20;

    private const long MaxTotalBytes = 256 << 20;

    private DateTimeOffset _changedAt = DateTimeOffset.UnixEpoch;
    private int _entries;
    private long _bytes;

    /// <param name="excluded">absolute paths</param>
    /// <returns>also the time of the last change of any entry</returns>
    /// <exception cref="IOException">the path is too large or unreadable</exception>
    public static (string Digest, DateTimeOffset ChangedAt) Of(
        CliContext host, string path, IReadOnlySet<string> excluded)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var tree = new TreeDigest(host, excluded, hash);
        tree.Add(path, "", host.Stat(path, true));
        return (Convert.ToHexStringLower(hash.GetCurrentHash()), tree._changedAt);
    }

    private void Add(string path, string name, FileStat? stat)
    {
        if (stat is null || stat.Kind == PathKind.Special || excluded.Contains(path))
            return;
        if (++_entries > MaxEntries || _bytes > MaxTotalBytes)
            throw new IOException($"it exceeds {MaxEntries} entries or {MaxTotalBytes >> 20} MiB of small files");
        _changedAt = stat.Changed > _changedAt ? stat.Changed : _changedAt;
        if (stat.Kind != PathKind.Directory)
        {
            var content = stat.Kind == PathKind.Link ? $"link {host.ReadLink(path)}" : ContentOf(path, stat);
            hash.AppendData(Encoding.UTF8.GetBytes($"{name}\0{content}\0"));
            return;
        }
        foreach (var child in (host.ListFolder(path) ?? []).Except([".git"]).Order(StringComparer.Ordinal))
            Add(Path.Join(path, child), Path.Join(name, child), host.Stat(Path.Join(path, child), false));
    }

    private string ContentOf(string path, FileStat stat)
    {
        using var file = host.OpenFile(path);
        if (file.Length > MaxFileBytes)
            return $"large {file.Length} {stat.Modified.ToUnixTimeSeconds()}";
        _bytes += file.Length;
        return Convert.ToHexString(SHA256.HashData(file));
    }
}
