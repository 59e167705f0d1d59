namespace Orchestrator.Core.Primitives;

public static class RestrictedFile
{
    /// <summary>A new file has its permissions from the start, so that no other user can open it meanwhile.</summary>
    public static FileStream OpenWrite(string path, FileMode mode, UnixFileMode permissions = DurableFile.OwnerOnly) =>
        new(path, new FileStreamOptions { Mode = mode, Access = FileAccess.Write, UnixCreateMode = permissions });
}
