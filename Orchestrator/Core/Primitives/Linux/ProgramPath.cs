namespace Orchestrator.Core.Primitives.Linux;

/// <summary>Finds programs as a shell does.</summary>
public static class ProgramPath
{
    public const string Default = ChildProcess.DefaultPath;

    private const UnixFileMode Executable =
        UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <returns>an absolute path, or null when there is no such program</returns>
    public static string? Find(string name, string path = Default, string directory = "/")
    {
        if (name.Contains('/'))
            return IsProgram(Path.Combine(directory, name)) ? Path.GetFullPath(Path.Combine(directory, name)) : null;
        foreach (var folder in path.Split(':', StringSplitOptions.RemoveEmptyEntries))
            if (name.Length > 0 && IsProgram(Path.Combine(directory, folder, name)))
                return Path.Combine(directory, folder, name);
        return null;
    }

    /// <summary>Strips digest and tag: <c>registry:5000/a/b:tag</c> becomes <c>registry:5000/a/b</c>.</summary>
    public static string FromImage(string image)
    {
        var name = image.Split('@', 2)[0];
        var tag = name.LastIndexOf(':');
        return tag > name.LastIndexOf('/') ? name[..tag] : name;
    }

    private static bool IsProgram(string path) =>
        File.Exists(path) && (File.GetUnixFileMode(path) & Executable) != 0;
}
