using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Model;

public static class VolumeDrivers
{
    private const string Local = "local";

    /// <summary>Docker appends this tag to a plugin name that has none.</summary>
    private const string DefaultTag = ":latest";

    /// <summary>Whether the data is on the node's own disk. False for plugins, network file systems and tmpfs. Also
    /// false for a volume that binds a host directory, which may be local or remote, like a bind mount.</summary>
    public static bool IsLocal(DriverConfig? driver) => driver is null || (NameOf(driver) == Local
        && driver.Options.GetValueOrDefault("type", "") is "" or "ext2" or "ext3" or "ext4" or "xfs" or "btrfs" or "zfs"
        && !IsBind(driver));

    /// <summary>The volume keeps no data on the node.</summary>
    public static bool IsRemote(DriverConfig? driver) =>
        !IsLocal(driver) && !IsBind(driver!) && driver!.Name != PodNames.ScratchDriver;

    /// <summary>The options name the same NFS or CIFS directory on every node.</summary>
    public static bool IsFileShare(DriverConfig? driver) => driver is not null && NameOf(driver) == Local
        && driver.Options.GetValueOrDefault("type") is "nfs" or "nfs4" or "cifs" or "smb3"
        && !driver.Options.Values.Any(value => value.Contains("{{", StringComparison.Ordinal));

    public static bool IsTmpfs(DriverConfig? driver) =>
        driver is not null && NameOf(driver) == Local && driver.Options.GetValueOrDefault("type") == "tmpfs";

    public static bool AreSame(DriverConfig? one, DriverConfig? other) =>
        NameOf(one ?? new()) == NameOf(other ?? new())
        && (one?.Options ?? StringMap.Empty).SequenceEqual(other?.Options ?? StringMap.Empty);

    /// <summary>The host directory of a volume with <c>o=bind</c>; null for other volumes.</summary>
    public static string? BindPathOf(DriverConfig? driver) =>
        driver is not null && IsBind(driver) ? driver.Options.GetValueOrDefault("device") : null;

    /// <summary>Hashes the driver and its options, which may contain a password; 0 without options.</summary>
    public static uint Fingerprint(DriverConfig? driver) =>
        driver is null || driver.Options.IsEmpty
            ? 0
            : (uint)StableHash.Of(string.Join(
                '\0', driver.Options.Select(option => $"{option.Key}={option.Value}").Prepend(NameOf(driver))));

    public static string OptionsIgnored(string volume, string where) =>
        $"volume {volume} keeps its previous driver options {where}: Docker does not change an existing volume. To "
        + "apply the new options, give the volume a new name";

    private static bool IsBind(DriverConfig driver) =>
        driver.Options.GetValueOrDefault("o", "").Split(',').Any(option => option.Trim() is "bind" or "rbind");

    private static string NameOf(DriverConfig driver)
    {
        var name = driver.Name.Length == 0 ? Local : driver.Name;
        return name.EndsWith(DefaultTag, StringComparison.Ordinal) ? name[..^DefaultTag.Length] : name;
    }
}
