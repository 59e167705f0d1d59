using Orchestrator.Control.Backups;

namespace Orchestrator.Control.Volumes;

/// <summary>Selects the copy (Docker volume) that <c>volume reset --node</c> makes the tasks mount. Pure.</summary>
/// <remarks>A node may have several copies of a volume: the active one, stale ones that were replaced, and incomplete
/// ones from an unfinished move or restore. One may have the volume's own name, and the others have a suffix. A copy
/// has no record if it was created by hand, or if a restored cluster state lacks it.</remarks>
/// <param name="newRecord">a record to use for such a copy; it has the volume's own name</param>
internal sealed class ResetTarget(StateSnapshot state, Node node, Volume newRecord)
{
    private readonly Volume[] _recorded = [.. state.CopiesOn(newRecord.Name, node.Id)];

    private string Name => newRecord.Name;

    private string DisplayName => newRecord.DisplayName;

    private string Hostname => node.Description.Hostname;

    /// <param name="chosen">the Docker name of the copy; empty for the default</param>
    public Volume Require(string chosen)
    {
        var target = chosen.Length > 0 ? RequireNamed(chosen) : Default();
        if (target is null || target.RemovalId.Length > 0)
            throw StorageException.Conflict($"node {Hostname} has no local volume {DisplayName}: "
                + "create it there with docker volume create" + (Name == DisplayName ? "" : $" {Name}")
                + ", and copy the data into it first");
        return target;
    }

    private Volume RequireNamed(string engineName)
    {
        var belongsToVolume = node.Description.Volumes?.Find(engineName)?.CopyOf == Name;
        return ExistingCopiesIncluding(belongsToVolume ? engineName : Name).Find(copy => copy.EngineName == engineName)
            ?? throw StorageException.Missing($"volume {DisplayName} has no copy {engineName} on node {Hostname}");
    }

    /// <summary>Never selects an incomplete copy.</summary>
    private Volume? Default()
    {
        var complete = ExistingCopiesIncluding(Name).FindAll(copy => !copy.IsIncomplete);
        // A copy that exists although it counts as missing was lost, and the user has created it again by hand.
        var best = complete.Find(copy => copy.IsActive && new VolumeUsers(state).IsMissing(copy))
            ?? complete.Find(copy => copy.EngineName == Name)
            ?? complete.Find(copy => copy.IsActive)
            ?? complete.FirstOrDefault();
        if (best is { IsActive: false })
            RequireOnlyOneChoice();
        return best;
    }

    /// <summary>The user must choose if the node has several copies and none is active. The one with the volume's own
    /// name would be a bad guess: after several moves, it is the oldest.</summary>
    private void RequireOnlyOneChoice()
    {
        var usable = _recorded.Where(copy => copy is { IsIncomplete: false, RemovalId: "" } && Exists(copy))
            .OrderByDescending(copy => copy.Generation).ToList();
        var unrecorded = (node.Description.Volumes?.Volumes ?? []) // as on a node that has joined again
            .Where(found => found.CopyOf == Name || found.Name == Name).Select(found => found.Name)
            .Except(_recorded.Select(copy => copy.EngineName)).ToList();
        var choices = unrecorded.Union(usable.Select(copy => copy.EngineName)).ToList();
        if (choices.Count > 1 && !usable.Exists(copy => copy.IsActive))
            throw StorageException.Conflict($"node {Hostname} has several copies of volume {DisplayName}: choose one "
                + $"with --copy{(unrecorded.Count == 0 ? ". Newest first" : "")}: {string.Join(", ", choices)}");
    }

    /// <summary>The recorded copies and the one with this Docker name, as far as they exist on the node.</summary>
    private List<Volume> ExistingCopiesIncluding(string engineName)
    {
        var unrecorded = newRecord with { EngineName = engineName, IsStale = true };
        return [.. _recorded.UnionBy([unrecorded], copy => copy.EngineName).Where(Exists)];
    }

    private bool Exists(Volume copy) => node.Description.Volumes?.Find(copy.EngineName) is { IsLocal: true };
}
