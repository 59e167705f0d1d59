namespace Orchestrator.Control.Volumes;

/// <summary>The directory that a claim keeps from other replicas or services. Pure.</summary>
/// <param name="Location">a host path, or a volume's name with its namespace prefix and then the path in it</param>
/// <param name="IsRemote">all nodes reach the same files, as with NFS</param>
public sealed record ClaimedFiles(string Location, WriterClaim Claim, bool IsRemote)
{
    /// <summary>The volume's name; empty for a host path.</summary>
    public string Volume => Location.Split('/')[0];

    /// <summary>The volume's name, or the host path.</summary>
    public string Source => Volume.Length > 0 ? Volume : Location;

    public string Text => Volume.Length == 0 ? $"path {Location}" : $"volume {EngineNames.DisplayName(Volume)}";

    /// <summary>Nodes may differ in what a volume plugin gives them, so only the user can claim that it is shared.
    /// </summary>
    public bool SpansNodes => (IsRemote && Claim.IsDeclared) || IsServerOnFileShare;

    private bool IsServerOnFileShare { get; init; }

    /// <summary>Templates in the result are not expanded.</summary>
    public static IEnumerable<ClaimedFiles> Of(ServiceSpec spec, IEnumerable<WriterClaim> claims) =>
        from claim in claims
        where claim.Scope >= ClaimScope.Service
        from mount in SingleWriter.MountsOf(spec.Template, claim)
        select Of(spec.Namespace, mount, claim) with
        {
            IsServerOnFileShare = claim.Server != DatabaseKind.None
                && (claim.IsOnSharedFileSystem || VolumeDrivers.IsFileShare(mount.Volume?.Driver)),
        };

    public static ClaimedFiles Of(string ns, Mount mount, WriterClaim claim)
    {
        var (source, path) = new DataDirectory(mount, claim.Path).Location();
        if (MountPaths.HostPathOf(mount) is not null)
            return new(source, claim, IsRemote: false);
        var driver = mount.Volume?.Driver;
        var isRemote = VolumeDrivers.IsRemote(driver) && !VolumeDrivers.IsTmpfs(driver);
        return new(EngineNames.Of(ns, source) + path.TrimEnd('/'), claim, isRemote);
    }

    /// <summary>Whether two tasks on one node must not hold these claims at the same time.</summary>
    public bool ConflictsWith(ClaimedFiles other, bool isSameService)
    {
        if (!isSameService && (Claim.Scope != ClaimScope.All || other.Claim.Scope != ClaimScope.All))
            return false;
        // Servers ignore foreign subdirectories, and different kinds of database use different files.
        if (Claim.Server != DatabaseKind.None && other.Claim.Server != DatabaseKind.None)
            return Location == other.Location && Claim.Server == other.Claim.Server;
        return MountSources.Overlap(Location, other.Location);
    }
}
