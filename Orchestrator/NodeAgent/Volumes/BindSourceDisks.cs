using System.Text;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Volumes;

/// <summary>Keeps a task from starting on an empty folder where its disk should be mounted. For each writable bind
/// source on a disk of its own, a file in the agent's directory holds that disk's mount point.</summary>
/// <param name="mountPoints">reads the host's present mount points</param>
internal sealed class BindSourceDisks(string directory, Func<IEnumerable<string>> mountPoints)
{
    public static IEnumerable<string> HostMountPoints() => DriveInfo.GetDrives().Select(drive => drive.Name);

    /// <exception cref="RuntimeException">Pending: a source is empty, and its disk is not mounted</exception>
    public async Task RequireMountedAsync(IEnumerable<Mount> dataMounts, CancellationToken ct)
    {
        var sources = dataMounts.Select(MountPaths.HostPathOf).OfType<string>().ToList();
        if (sources.Count > 0) // on another thread, because a network file system may hang
            await Task.Run(() => sources.ForEach(RequireMounted), ct).WaitAsync(ct);
    }

    private void RequireMounted(string source)
    {
        var record = Path.Combine(directory, $"{StableHash.Of(source):x16}");
        var mounted = mountPoints().ToList();
        try
        {
            var known = File.Exists(record) ? File.ReadAllText(record) : "/";
            if (known != "/" && !mounted.Contains(known) && !HostPaths.HasContent(source))
                throw RuntimeException.Pending($"{source} is empty, because its disk is not "
                    + $"mounted at {known}: mount it. To start without that disk, create any file in {source}");
            var resolved = WithoutLinks(source);
            var present = mounted.Where(point => $"{resolved}/".StartsWith($"{point}/", StringComparison.Ordinal))
                .MaxBy(point => point.Length) ?? "/";
            if (present == known)
                return;
            Directory.CreateDirectory(directory);
            DurableFile.Replace(record, Encoding.UTF8.GetBytes(present));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full or failing agent directory must not keep a task from starting.
        }
    }

    private static string WithoutLinks(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent)
            return path;
        var entry = new FileInfo(Path.Join(WithoutLinks(parent), Path.GetFileName(path)));
        return entry.LinkTarget is null
            ? entry.FullName
            : WithoutLinks(entry.ResolveLinkTarget(returnFinalTarget: true)!.FullName);
    }
}
