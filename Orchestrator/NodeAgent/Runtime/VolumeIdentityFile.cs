using System.Globalization;
using System.Text;

namespace Orchestrator.NodeAgent.Runtime;

/// <summary>Stores a <see cref="VolumeIdentity"/>: signed metadata about this node's copy of a volume. Managers rebuild
/// their records from it after a cluster restore. Docker labels are immutable, so it is a file beside <c>_data</c>:
/// hidden from containers, deleted with the volume, and independent of the daemon's state and runtime.</summary>
internal static class VolumeIdentityFile
{
    private const string Name = "swarmnet-identity";
    private const string RestoreIdPrefix = "fork="; // restoring a cluster backup forks the cluster's history
    private const string PathPrefix = "path=";
    private const string OwnerPrefix = "owner=";

    /// <summary>Limits the reported volume list, so that the node's description stays below its size limit.</summary>
    private const int MaxInventoryBytes = 160 * 1024;

    /// <summary>The size of a listed volume, without its name and identity.</summary>
    private const int BytesPerVolume = 32;

    /// <returns>null if the file is missing, unreadable or damaged</returns>
    public static VolumeIdentity? Read(string? dataDir) => PathOf(dataDir) is { } path && File.Exists(path)
        ? FileErrors.OrElse(() => Parse(File.ReadAllText(path)), null)
        : null;

    public static bool Update(string dataDir, VolumeIdentity identity)
    {
        if (PathOf(dataDir) is not { } path || !identity.MayOverwrite(Read(dataDir)))
            return false;
        DurableFile.Replace(path, Encoding.UTF8.GetBytes(Format(identity)));
        return true;
    }

    /// <summary>The volumes to report to the managers. Those with an ID come first, in case the list is cut.</summary>
    public static ImmutableArray<EngineVolume> ToInventory(IEnumerable<EngineVolume> volumes) => TrimToSizeLimit(
    [
        .. volumes.OrderBy(volume => volume.Id.Length == 0).ThenBy(volume => volume.Name, StringComparer.Ordinal)
            .Take(VolumeInventory.MaxVolumes),
    ]);

    /// <summary>Drops the oldest identities from an oversized list, as a cluster backup probably has them.</summary>
    public static ImmutableArray<EngineVolume> TrimToSizeLimit(ImmutableArray<EngineVolume> volumes)
    {
        var trimmed = volumes.ToBuilder();
        var bytes = volumes.Sum(volume => volume.Name.Length + BytesPerVolume);
        foreach (var (index, volume) in volumes.Index().OrderByDescending(pair => pair.Item.Identity?.Generation))
        {
            if (volume.Identity is not { } identity)
                continue;
            bytes += Format(identity).Length;
            if (bytes > MaxInventoryBytes)
                trimmed[index] = volume with { Identity = null };
        }
        return trimmed.ToImmutable();
    }

    private static string? PathOf(string? dataDir) =>
        Path.GetFileName(dataDir) == "_data" ? Path.Combine(Path.GetDirectoryName(dataDir)!, Name) : null;

    /// <summary>Writes eight lines, one for each field. If another volume has replaced this one, eight more lines have
    /// its identity. An image's volume then has a line with its owner, and a host path one with that path. If a
    /// cluster restore issued the identity, a last line such as <c>fork=ID</c> has the restore's ID.</summary>
    private static string Format(VolumeIdentity identity) => string.Join(
        '\n', identity.Name, identity.Id, identity.StoredDataId, // the data ID stays the same when a volume moves
        identity.Generation, StateOf(identity),
        identity.IsPerNode ? "per-node" : "bound", // each node has its own data, or the volume is bound to one node
        string.Join(' ', identity.Slots), identity.Signature, // Slots: the replicas whose data is here, such as db.1
        identity.Successor is { } successor ? Format(successor.ToIdentity(identity.Name)) : "")
        + (identity.Owner is { } owner ? $"{OwnerPrefix}{owner.ToText()}\n" : "")
        + (identity.HostPath is { } path
            ? $"{PathPrefix}{Uri.EscapeDataString(path.Source)} {Uri.EscapeDataString(path.Name)} {path.IsWritable}\n"
            : "")
        + (identity.RestoreId is { } restoreId ? RestoreIdPrefix + restoreId : "");

    private static string StateOf(VolumeIdentity identity) => identity switch
    {
        { IsIncomplete: true } => "incomplete", // a move or restore has not finished writing this copy
        { IsStale: true } => "stale", // another copy has replaced this one
        _ => "current",
    };

    private static VolumeIdentity? Parse(string text)
    {
        if (text.Split('\n', count: 9) is not
            [var name, var id, var dataId, var number, var state, var kind, var slots, var signature, var rest]
            || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var generation))
            return null;
        var lastLine = rest.Split('\n')[^1];
        var hasRestoreId = lastLine.StartsWith(RestoreIdPrefix, StringComparison.Ordinal);
        return new VolumeIdentity
        {
            Name = name, Id = id, StoredDataId = dataId, Generation = generation, IsStale = state != "current",
            IsPerNode = kind == "per-node", Slots = [.. slots.Split(' ', StringSplitOptions.RemoveEmptyEntries)],
            IsIncomplete = state == "incomplete", Signature = signature,
            Successor = Parse(rest) is { } successor ? VolumeSuccessor.Of(successor) : null,
            RestoreId = hasRestoreId ? lastLine[RestoreIdPrefix.Length..] : null,
            Owner = rest.Split('\n') is [.., var line, _] && line.StartsWith(OwnerPrefix, StringComparison.Ordinal)
                ? ImageVolumeOwner.FromText(line[OwnerPrefix.Length..])
                : null,
            HostPath = rest.Split('\n') is [.., var words, _] && words.StartsWith(PathPrefix, StringComparison.Ordinal)
                && words[PathPrefix.Length..].Split(' ').Select(Uri.UnescapeDataString).ToArray()
                    is [var source, var relative, var isWritable]
                ? new() { Source = source, Name = relative, IsWritable = isWritable == bool.TrueString }
                : null,
        };
    }
}
