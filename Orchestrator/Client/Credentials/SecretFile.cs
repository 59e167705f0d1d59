namespace Orchestrator.Client.Credentials;

/// <summary>Files that hold passwords.</summary>
internal static class SecretFile
{
    private const UnixFileMode OwnerOnly =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>The old file or the new one, never half of each; a link to it stays a link.</summary>
    public static void Write(string path, byte[] content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!, OwnerOnly);
        var file = new FileInfo(path);
        var target = file.LinkTarget is null ? file : file.ResolveLinkTarget(returnFinalTarget: true)!;
        DurableFile.Replace(target.FullName, content);
    }
}
