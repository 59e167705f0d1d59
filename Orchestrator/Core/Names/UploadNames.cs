namespace Orchestrator.Core.Names;

/// <summary>How a spec refers to the project files that a client has uploaded.</summary>
public static class UploadNames
{
    /// <summary>Prefixes the target of a secret that holds a file bundle. The rest is a path in the container. If a
    /// volume is mounted at that path, the files are copied into it. Otherwise they are mounted read-only.</summary>
    public const string Target = "swarmnet.files:";

    /// <summary>Labels a volume or secret with the project path that it replaces, such as <c>./data</c>.</summary>
    public const string PathLabel = "swarmnet.path";

    /// <summary>Labels a secret with its checkout's umask in octal. Absent for the default, and in older secrets.
    /// </summary>
    public const string UmaskLabel = "swarmnet.umask";

    /// <summary>The file that describes the last upload. It is in the volume, so moves and backups keep it.</summary>
    public const string Record = ".swarmnet-files";

    /// <summary>The prefix of a task's notice that the uploaded files were not copied to its volume.</summary>
    public const string NotApplied = "the uploaded files were not applied";

    /// <summary>The remedies for a volume that cannot get the uploaded files.</summary>
    public const string PopulateHint =
        "If the image has these files, remove the mount. If tasks only read them, add :ro. "
        + "If the volume holds data, move the local files away, or mount it by its name with \"external: true\". "
        + "To start again with the local files, remove the service and the volume.";

    /// <summary>The error of a deployment or rollback whose uploaded files were not copied to a volume.</summary>
    public static string Missing(bool isRollback) =>
        $"tasks do not have the {(isRollback ? "earlier" : "local")} files of their project paths";
}
