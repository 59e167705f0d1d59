using Orchestrator.Control.Access;
using Orchestrator.Core.Access;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Restricts a service's host access to that of its authors: the users who wrote its spec. Pure.</summary>
internal static class AuthorRestrictions
{
    private static readonly Permission Mounts = new(Verb.Use, HostPermissions.Mount);
    private static readonly Permission Processes = new(Verb.Use, HostPermissions.ProcessRuntime);

    public static HostRestrictions Of(Caller caller, string ns) =>
        (caller.Has(Mounts, ns) ? 0 : HostRestrictions.NoHostVolumes)
        | (caller.Has(Processes, ns) ? 0 : HostRestrictions.NoProcessRuntime);

    /// <summary>The restrictions after an update. They survive an administrator's change, because the tasks still run
    /// the restricted author's code. Scaling adds none. Replacing the mounts lifts the volume restriction, because the
    /// volumes are then the caller's choice. A restricted caller adds that restriction again.</summary>
    /// <param name="lacked">the restrictions for the permissions that the caller lacks</param>
    /// <param name="next">the new spec; it has restrictions only if it comes from a stored revision</param>
    public static HostRestrictions After(HostRestrictions lacked, ServiceSpec? old, ServiceSpec next)
    {
        if (old is null)
            return lacked | next.Restrictions;
        var kept = old.Restrictions;
        if (kept.HasFlag(HostRestrictions.NoHostVolumes) && !KeepsMounts(old.Template, next.Template))
            kept &= ~HostRestrictions.NoHostVolumes;
        if (lacked == HostRestrictions.None)
            return kept | next.Restrictions;
        var onlyScales = Canonical.Same(old, next with { Mode = old.Mode, Restrictions = old.Restrictions });
        return kept | next.Restrictions | (onlyScales ? 0 : lacked);
    }

    /// <summary>Also true if one container with a named volume keeps its mounts. Docker clients show only a pod's main
    /// container, so changing its mounts must not lift the restriction for the volumes of a sidecar.</summary>
    private static bool KeepsMounts(TaskTemplate old, TaskTemplate next) =>
        Same(old.AllMounts(), next.AllMounts()) || next.AnyContainer(container => KeepsNamedVolume(container, old));

    private static bool KeepsNamedVolume(ContainerSpec container, TaskTemplate old) =>
        container.Mounts.Any(mount => mount is { Type: MountType.Volume, Source.Length: > 0 } && !mount.IsScratch())
        && old.AnyContainer(before => Same(before.Mounts, container.Mounts));

    private static bool Same(ImmutableArray<Mount> mounts, ImmutableArray<Mount> other) => Canonical.Same(
        new ContainerSpec { Image = "", Mounts = mounts }, new ContainerSpec { Image = "", Mounts = other });
}
