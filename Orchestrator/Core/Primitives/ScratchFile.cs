namespace Orchestrator.Core.Primitives;

public static class ScratchFile
{
    /// <summary>Unlike <c>/tmp</c>, which some systems keep in memory, it is meant to be on a disk.</summary>
    private const string DiskDirectory = "/var/tmp";

    /// <summary>Creates a file for data that may not fit into memory.</summary>
    /// <param name="chosen">the value of <c>TMPDIR</c></param>
    public static FileStream CreateLarge(string? chosen) => chosen is { Length: > 0 }
        ? Create(chosen)
        : FileErrors.OrElse<FileStream?>(() => Create(DiskDirectory), fallback: null) ?? Create("/tmp");

    /// <summary>Creates a file without a name, so its space is freed even if the process is killed.</summary>
    public static FileStream Create(string directory)
    {
        var path = Path.Combine(directory, $"swarmnet-{Path.GetRandomFileName()}");
        var file = new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, BufferSize = 0,
            UnixCreateMode = DurableFile.OwnerOnly,
        });
        File.Delete(path);
        return file;
    }
}
