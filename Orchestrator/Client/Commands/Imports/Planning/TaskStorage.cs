using System.Text.RegularExpressions;

namespace Orchestrator.Client.Commands.Imports.Planning;

internal enum StorageKind
{
    /// <summary>A named volume on one node's disk, which swarmnet can bind to that node.</summary>
    Local,

    /// <summary>Data on the host that swarmnet does not track: only a constraint keeps the task there.</summary>
    HostPath,

    /// <summary>A network file system or a volume plugin.</summary>
    Remote,

    /// <summary>A new volume for each task.</summary>
    Anonymous,

    /// <summary>The name has a template whose value is different in swarmnet, or unknown.</summary>
    UnknownName,
}

/// <summary>A mount that may hold the data of a Docker Swarm task, classified for the import into swarmnet.</summary>
/// <param name="Name">the volume or the host path, expanded as far as it is known</param>
internal sealed partial record TaskStorage(StorageKind Kind, string Name, MountDto Mount)
{
    private static readonly ImmutableArray<string> SystemPaths =
        ["/dev/", "/proc/", "/sys/", "/run/", "/var/run/", "/etc/localtime/", "/etc/timezone/"];

    public bool IsPerSlot => UsesPlaceholder(Mount.Source, ".Task.Slot");

    public bool IsPerHostname => UsesPlaceholder(Mount.Source, ".Node.Hostname");

    public bool IsOnHost => Kind is StorageKind.Local or StorageKind.HostPath;

    public static IEnumerable<TaskStorage> Of(OldService service, NewCluster cluster) =>
        service.Slots.SelectMany(slot => Of(service, slot, cluster)).Distinct();

    /// <param name="slot">0 for a global service</param>
    public static IEnumerable<TaskStorage> Of(OldService service, int slot, NewCluster cluster)
    {
        foreach (var mount in service.Spec.Mounts())
        {
            var name = Expand(mount.Source ?? "", service, slot);
            var isBind = mount.Type is null or "bind";
            if (!isBind && mount.Type != "volume")
                continue;
            if (UsesPlaceholder(name, ".Task.ID") || UsesPlaceholder(name, ".Task.Name"))
                yield return new(StorageKind.Anonymous, name, mount);
            else if (HostnamePlaceholder().Replace(name, "").Contains("{{", StringComparison.Ordinal)) // unexpanded
                yield return new(StorageKind.UnknownName, name, mount);
            else if (!isBind)
                yield return new(KindOf(name, mount, cluster), name, mount);
            else if (!mount.ReadOnly && !IsSocketOrSystemPath(name)) // other bind mounts hold no data of the task
                yield return new(StorageKind.HostPath, name, mount);
        }
    }

    private static bool IsSocketOrSystemPath(string path) => path.EndsWith(".sock", StringComparison.Ordinal)
        || SystemPaths.Any(prefix => $"{path}/".StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Classifies a named volume. An engine ignores a mount's options if the volume exists, so existing
    /// volumes take precedence. If they differ between nodes, the lowest <see cref="StorageKind"/> wins.</summary>
    private static StorageKind KindOf(string name, MountDto mount, NewCluster cluster)
    {
        var kind = cluster.EngineVolumes.Where(volume => volume.Name == name).Select(volume => volume.Driver)
            .DefaultIfEmpty(mount.VolumeOptions?.DriverConfig).Min(KindOf);
        // A node that lacks the volume creates it from the mount, which may describe an empty local one.
        // HostPath keeps the tasks on their present hosts. It does the same for a volume that is named after its host.
        if (kind == StorageKind.Remote && KindOf(mount.VolumeOptions?.DriverConfig) != StorageKind.Remote
            && cluster.Nodes.Any(node => !cluster.HostsWith(name).Contains(node.Description.Hostname)))
            return StorageKind.HostPath;
        if (kind != StorageKind.Local)
            return kind;
        if (name.Length == 0)
            return StorageKind.Anonymous;
        return UsesPlaceholder(name, ".Node.Hostname") ? StorageKind.HostPath : StorageKind.Local;
    }

    private static StorageKind KindOf(DriverDto? driver)
    {
        string Option(string name) => driver?.Options?.GetValueOrDefault(name) ?? "";
        if (driver?.Name is not (null or "" or "local"))
            return StorageKind.Remote;
        if (Option("o").Split(',').Any(option => option.Trim() is "bind" or "rbind"))
            return StorageKind.HostPath;
        var isDisk = Option("type") is "" or "ext2" or "ext3" or "ext4" or "xfs" or "btrfs" or "zfs";
        return isDisk ? StorageKind.Local : StorageKind.Remote;
    }

    private static bool UsesPlaceholder(string? text, string field) => text is not null
        && text.Contains("{{", StringComparison.Ordinal) && text.Contains(field, StringComparison.Ordinal);

    private static string Expand(string source, OldService service, int slot) => Placeholder().Replace(source, match =>
    {
        if (match.Groups["label"].Success)
            return service.Spec.Labels?.GetValueOrDefault(match.Groups["label"].Value) ?? "";
        if (match.Groups["name"].Success)
            return service.Name;
        return slot == 0 ? "" : $"{slot}";
    });

    [GeneratedRegex("""\{\{\s*(\.Task\.Slot|(?<name>\.Service\.Name)|index\s+\.Service\.Labels\s+"(?<label>[^"\\]*)")"""
        + @"\s*\}\}")]
    private static partial Regex Placeholder();

    [GeneratedRegex(@"\{\{\s*\.Node\.Hostname\s*\}\}")]
    private static partial Regex HostnamePlaceholder();
}
