using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>The difference between the upload that is in a volume and the next one. An entry counts as changed if its
/// content or mode differs. If its kind differs, as when a file becomes a folder, it is deleted and added.</summary>
internal sealed class UploadDiff(IReadOnlyList<BundleEntry> previous, IReadOnlyList<BundleEntry> next)
{
    /// <summary>The previous entries that are changed or deleted.</summary>
    public List<BundleEntry> Outdated { get; } = Except(previous, next);

    /// <summary>In reverse order, so that a folder's entries come before the folder.</summary>
    public IEnumerable<BundleEntry> Deleted => Outdated.ExceptBy(next.Select(KindAndPathOf), KindAndPathOf).Reverse();

    /// <returns>each entry to write, with the entry that it replaces, if any</returns>
    public IEnumerable<(BundleEntry? Old, BundleEntry New)> AddedOrChanged()
    {
        var outdated = Outdated.ToDictionary(KindAndPathOf);
        return Except(next, previous).Select(entry => (outdated.GetValueOrDefault(KindAndPathOf(entry)), entry));
    }

    private static List<BundleEntry> Except(IReadOnlyList<BundleEntry> entries, IReadOnlyList<BundleEntry> others) =>
        [.. entries.ExceptBy(others.Select(UploadManifest.VersionOf), UploadManifest.VersionOf)];

    private static string KindAndPathOf(BundleEntry entry) => $"{(int)entry.Kind}/{entry.Name}";
}
