using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Detects that a package update has replaced a shared library of the proxy, such as OpenSSL.</summary>
internal sealed class ReplacedLibraries(TimeProvider time)
{
    private const string Deleted = " (deleted)";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private long? _checkedAt;

    /// <summary>The file stamps that last caused a proxy restart. Prevents a restart loop on false positives.</summary>
    private string _handled = "";

    /// <returns>true if the process maps a replaced library, but only once for each package update</returns>
    public bool AreUsedBy(int pid)
    {
        if (_checkedAt is { } last && time.GetElapsedTime(last) < Interval)
            return false;
        _checkedAt = time.GetTimestamp();
        var files = FileErrors.OrElse(
            () => string.Join(' ', In(File.ReadLines($"/proc/{pid}/maps")).Select(path => $"{FileStamp.Of(path)}")),
            fallback: ""); // the process has exited
        if (files.Length == 0 || files == _handled)
            return false;
        _handled = files;
        return true;
    }

    /// <param name="maps">the lines of <c>/proc/PID/maps</c></param>
    internal static IEnumerable<string> In(IEnumerable<string> maps) => maps
        .Where(line => line.EndsWith(Deleted, StringComparison.Ordinal) && line.Contains('/'))
        .Select(line => line[line.IndexOf('/')..^Deleted.Length])
        .Where(path => path.EndsWith(".so", StringComparison.Ordinal)
            || Path.GetFileName(path).Contains(".so.", StringComparison.Ordinal))
        .Distinct();
}
