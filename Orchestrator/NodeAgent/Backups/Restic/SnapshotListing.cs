using System.Text;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>
/// Validates a snapshot before it is restored as root, since anyone with the repository's password can forge one. Pure.
/// </summary>
internal sealed class SnapshotListing
{
    private const int MaxAmbiguousPaths = 1_000_000;

    /// <summary>Maps the hash of each path that is not UTF-8 to whether it is a regular file or directory.</summary>
    private readonly Dictionary<ulong, bool> _ambiguous = [];

    private byte[] _previous = [];
    private string? _root;
    private bool _isValid = true;

    /// <summary>The snapshot is restored for a host path, which may be a single file.</summary>
    public bool MayBeFile { get; init; }

    public long Bytes { get; private set; }

    /// <param name="line">a line of <c>restic ls --json</c>, which lists a directory before its entries</param>
    public void Add(ResticLine line)
    {
        if (line is not { Path: { } path, Type: { } type })
        {
            _isValid &= line.Id is not null; // only the snapshot's own line has no path
            return;
        }
        if (_root is null) // the first entry must be a top-level directory
            _isValid &= (type == "dir" || (MayBeFile && type == "file"))
                && path.LastIndexOf('/') == 0 && path.Length > 1;
        else // paths must be unique, or restic could write through a link or device with the same path
            _isValid = _isValid && path.StartsWith($"{_root}/", StringComparison.Ordinal) && IsUnique(path, type);
        _root ??= path;
        Bytes += type == "file" ? line.Size : 0;
    }

    /// <returns>the path of the volume's directory in the snapshot</returns>
    public string RequireRoot() => _isValid && _root is not null
        ? _root
        : throw new ResticException("the snapshot is not a backup of a volume: it must hold exactly one directory, "
            + "and no path twice");

    /// <summary>Whether the path is not a duplicate. restic sorts each directory bytewise, so with the separator mapped
    /// to NUL, each path must be greater than the previous one.</summary>
    private bool IsUnique(string path, string type)
    {
        // The listing replaces bytes that are not UTF-8, so different names may look equal, and their order is lost.
        if (path.Contains('\uFFFD', StringComparison.Ordinal))
        {
            var (hash, isRegular) = (StableHash.Of(path), type is "file" or "dir");
            return _ambiguous.TryAdd(hash, isRegular)
                ? _ambiguous.Count <= MaxAmbiguousPaths
                : isRegular && _ambiguous[hash]; // equal-looking names are safe if neither is a link or device
        }
        var previous = _previous;
        _previous = Encoding.UTF8.GetBytes(path.Replace('/', '\0'));
        return previous.AsSpan().SequenceCompareTo(_previous) < 0;
    }
}
