using System.Globalization;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>A task's service account files on this host. The daemon always owns the directories: a task that could put
/// a link into them could redirect the daemon's writes.</summary>
/// <param name="Host">the API's addresses when the task is prepared, separated by commas</param>
public sealed record ServiceAccountFolder(string Path, string Host = "")
{
    /// <summary>The directory is mounted, not its files, so that a container sees a replaced token.</summary>
    public const string MountPoint = "/run/service-account";

    private const string TokenFile = "token";
    private const string CaFile = "ca.pem";
    private const UnixFileMode OwnerOnly = DurableFile.OwnerOnlyDirectory;
    private const UnixFileMode Traversable = OwnerOnly | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
    private const UnixFileMode Readable = UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    public string FilesPath => $"{Path}/files";

    private string OwnerPath => $"{Path}/owner";

    /// <param name="directory">where the task sees the files</param>
    public IEnumerable<string> Variables(string directory)
    {
        yield return $"SWARMNET_TOKEN_FILE={directory}/{TokenFile}";
        yield return $"SWARMNET_CA_CERT={directory}/{CaFile}";
        if (Host.Length > 0)
            yield return $"SWARMNET_HOST={Host}";
    }

    /// <param name="isMounted">true for a container. Its user is unknown, so the token is world-readable and only the
    /// mode of the outer directory protects it</param>
    /// <exception cref="IOException">the files cannot be written</exception>
    public void Create(string ns, bool isMounted)
    {
        Directory.CreateDirectory(Path, OwnerOnly);
        Directory.CreateDirectory(FilesPath);
        File.SetUnixFileMode(FilesPath, Traversable | Readable);
        if (!isMounted && !File.Exists(OwnerPath))
            File.WriteAllText(OwnerPath, "0");
        Replace("namespace", ns, isSecret: false);
    }

    /// <summary>Replaces each changed file atomically. The token is last, so it never precedes its CA.</summary>
    /// <exception cref="IOException">the files cannot be written</exception>
    public void Write(string token, TaskTokenSet set)
    {
        Replace(CaFile, set.CaCertificate, isSecret: false);
        Replace("hosts", string.Concat(set.Hosts.Select(host => host + "\n")), isSecret: false);
        Replace(TokenFile, token, isSecret: true);
        // SetOwner may have run meanwhile.
        Protect($"{FilesPath}/{TokenFile}", isSecret: true);
    }

    /// <summary>For a process task: only its user can read the token, also after a renewal.</summary>
    internal void SetOwner(uint user)
    {
        File.WriteAllText(OwnerPath + ".new", user.ToString(CultureInfo.InvariantCulture));
        File.Move(OwnerPath + ".new", OwnerPath, overwrite: true);
        Protect($"{FilesPath}/{TokenFile}", isSecret: true);
        File.SetUnixFileMode(Path, Traversable);
    }

    private void Replace(string name, string text, bool isSecret)
    {
        var (path, temporary) = ($"{FilesPath}/{name}", $"{Path}/next");
        if (File.Exists(path) && File.ReadAllText(path) == text)
            return;
        File.Delete(temporary);
        using (var file = RestrictedFile.OpenWrite(temporary, FileMode.CreateNew, UnixFileMode.UserWrite))
        using (var writer = new StreamWriter(file))
            writer.Write(text);
        Protect(temporary, isSecret);
        File.Move(temporary, path, overwrite: true);
    }

    private void Protect(string path, bool isSecret)
    {
        if (isSecret && File.Exists(OwnerPath))
            TaskFolder.SetOwnerAndMode(
                path, uint.Parse(File.ReadAllText(OwnerPath), CultureInfo.InvariantCulture), 0, UnixFileMode.UserRead);
        else
            File.SetUnixFileMode(path, Readable);
    }
}
