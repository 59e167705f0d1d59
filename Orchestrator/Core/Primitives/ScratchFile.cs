namespace Orchestrator.Core.Primitives;

public static class ScratchFile
{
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
