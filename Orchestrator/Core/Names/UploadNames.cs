namespace Orchestrator.Core.Names;

/// <summary>How a spec refers to the project files that a client has uploaded.</summary>
public static class UploadNames
{
    /// <summary>
    /// The target prefix of a secret that holds a file bundle; a path in the container follows. The files are copied to
    /// the volume that is mounted there. Without such a volume, they are mounted read-only.
    /// </summary>
    public const string Target = "swarmnet.files:";

    /// <summary>On a volume or secret: the project path that it replaces, such as <c>./data</c>.</summary>
    public const string PathLabel = "swarmnet.path";

    /// <summary>Describes a volume's last upload. It is a file in the volume, so moves and backups keep it.</summary>
    public const string Record = ".swarmnet-files";

    /// <summary>The prefix of a task's notice that the uploaded files were not copied to its volume.</summary>
    public const string NotApplied = "the uploaded files were not applied";
}
