namespace Orchestrator.Tests.Support;

/// <summary>A directory that is deleted after the test. By default it is on a real disk.</summary>
internal sealed class TemporaryDirectory : IDisposable
{
    private const string Prefix = "swarmnet-log-";
    private const string Tmpfs = "/dev/shm";

    /// <summary>A container has only 64 MB there by default.</summary>
    private static readonly bool HasTmpfs = new DriveInfo(Tmpfs) is { IsReady: true, AvailableFreeSpace: > 1L << 30 };

    private readonly DirectoryInfo _root;

    public TemporaryDirectory() => _root = Directory.CreateTempSubdirectory(Prefix);

    private TemporaryDirectory(string path) => _root = Directory.CreateDirectory(path);

    public string Path => _root.FullName;

    /// <summary>On a tmpfs if possible, for tests that call fsync often and simulate power cuts themselves.</summary>
    public static TemporaryDirectory InMemory() => HasTmpfs ? new($"{Tmpfs}/{Prefix}{Guid.NewGuid():N}") : new();

    public string Child(string name) => System.IO.Path.Combine(Path, name);

    public void Dispose() => _root.Delete(recursive: true);
}
