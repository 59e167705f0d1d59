using System.IO.Enumeration;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>A mount that had no files when its container was created.</summary>
/// <param name="Directory">on the host</param>
public sealed record NewMount(string Target, string Directory)
{
    /// <summary>Limits the walk of a large volume.</summary>
    private const int MaxEntries = 2000;

    /// <summary>The container's image declares the target as a <c>VOLUME</c>.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>The last change of an entry. It is read only for an unhealthy container.</summary>
    public DateTimeOffset? ChangedAt { get; init; }

    /// <summary>Folders such as <c>lost+found</c>, and the files that keep a folder in Git, are no data.</summary>
    internal static bool IsEmpty(string directory) => !Path.Exists(directory) || FileErrors.OrElse(
        () => Walk(directory).Index().All(pair => pair.Index < MaxEntries && !pair.Item.IsData), false);

    internal static ContainerObservation WithChanges(ContainerObservation container) =>
        container is { State: ContainerState.Running, Health: ContainerHealth.Unhealthy, NewMounts.IsEmpty: false }
            ? container with { NewMounts = [.. container.NewMounts.Select(mount => mount.WithLastChange())] }
            : container;

    private NewMount WithLastChange() => FileErrors.OrElse(
        () => this with
        {
            ChangedAt = Walk(Directory).Take(MaxEntries).Select(entry => entry.ChangedAt)
                .Append(File.GetLastWriteTimeUtc(Directory)).Max(),
        },
        this);

    private static FileSystemEnumerable<(bool IsData, DateTimeOffset ChangedAt)> Walk(string directory) => new(
        directory,
        (ref entry) => (!IsFolder(ref entry) && entry.FileName is not (".gitkeep" or ".gitignore" or ".keep"),
            entry.LastWriteTimeUtc),
        new() { RecurseSubdirectories = true, AttributesToSkip = 0, IgnoreInaccessible = false })
    {
        ShouldRecursePredicate = IsFolder,
    };

    private static bool IsFolder(ref FileSystemEntry entry) =>
        entry.IsDirectory && !entry.Attributes.HasFlag(FileAttributes.ReparsePoint);
}
