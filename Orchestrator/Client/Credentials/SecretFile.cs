namespace Orchestrator.Client.Credentials;

internal static class SecretFile
{
    /// <summary>Replaces the file atomically. A symbolic link is followed and preserved.</summary>
    public static void Write(string path, byte[] content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!, DurableFile.OwnerOnlyDirectory);
        var file = new FileInfo(path);
        var target = file.LinkTarget is null ? file : file.ResolveLinkTarget(returnFinalTarget: true)!;
        DurableFile.Replace(target.FullName, content);
    }
}
