namespace Orchestrator.Runtime.Restic;

/// <summary>
/// Checks a snapshot before root restores it. Everyone with the repository's password can write any tree. Pure.
/// </summary>
internal sealed class SnapshotListing
{
    private readonly HashSet<string> _links = new(StringComparer.Ordinal);
    private string? _root;
    private bool _isValid = true;

    public long Bytes { get; private set; }

    /// <param name="line">of <c>restic ls --json</c>, which lists a directory before its entries</param>
    public void Add(ResticLine line)
    {
        if (line is not { Path: { } path, Type: { } type })
        {
            _isValid &= line.Id is not null;
            return;
        }
        if (_root is null)
            (_root, _isValid) = (path, _isValid && type == "dir" && path.LastIndexOf('/') == 0 && path.Length > 1);
        else
            // restic would follow a link that a later entry of the same name is restored through.
            _isValid &= path.StartsWith($"{_root}/", StringComparison.Ordinal) && !_links.Contains(path);
        if (type == "symlink")
            _links.Add(path);
        Bytes += type == "file" ? line.Size : 0;
    }

    /// <returns>the path of the volume's directory in the snapshot</returns>
    /// <exception cref="ResticException">the snapshot is not one directory with unique names</exception>
    public string RequireRoot() => _isValid && _root is not null
        ? _root
        : throw new ResticException("the snapshot is not a backup of a volume: it must hold exactly one directory");
}
