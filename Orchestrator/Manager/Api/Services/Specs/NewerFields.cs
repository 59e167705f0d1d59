using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Restores the container's fields that are newer than a client's API version. Such a client drops them from
/// the spec that it reads, changes and sends back. Pure.</summary>
internal static class NewerFields
{
    private const int CreateMountpointSince = 42;
    private const int ReadOnlyRecursionSince = 44;
    private const int StartIntervalSince = 44;
    private const int SubpathSince = 45;
    private const int TmpfsOptionsSince = 46;
    private const int OomScoreSince = 46;

    /// <param name="api">the minor version of the request</param>
    public static void Restore(ContainerSpecDto? sent, ContainerSpec stored, int api)
    {
        if (sent is null)
            return;
        if (api < OomScoreSince && sent.OomScoreAdj == 0)
            sent.OomScoreAdj = stored.OomScoreAdj;
        if (api < StartIntervalSince && sent.Healthcheck is { StartInterval: 0 } health && stored.Health is { } old)
            sent.Healthcheck = health with { StartInterval = Wire.Nanoseconds(old.StartInterval) };
        var mounts = stored.Mounts.Select(MountMapper.ToDto).ToList();
        sent.Mounts = sent.Mounts?.Select(mount =>
            mount is not null && mounts.Find(other => IsSame(other, mount)) is { } previous
                ? Completed(mount, previous, api)
                : mount!).ToList();
    }

    private static bool IsSame(MountDto stored, MountDto sent) =>
        (stored.Type, stored.Source ?? "", stored.Target) == (sent.Type, sent.Source ?? "", sent.Target);

    /// <summary>A client that knows a field nevertheless can replace it, or remove it with an empty value.</summary>
    private static MountDto Completed(MountDto sent, MountDto stored, int api)
    {
        var mount = sent with { };
        if (api < TmpfsOptionsSince && stored.TmpfsOptions?.Options is { } options
            && sent.TmpfsOptions?.Options is null)
            mount.TmpfsOptions = (sent.TmpfsOptions ?? new()) with { Options = options };
        if (api < SubpathSince && stored.VolumeOptions?.Subpath is { } subpath && sent.VolumeOptions?.Subpath is null)
            mount.VolumeOptions = (sent.VolumeOptions ?? new()) with { Subpath = subpath };
        if (api < ReadOnlyRecursionSince && stored.BindOptions is { } bind && sent.BindOptions is { } known)
        {
            var keepsRecursion = sent.ReadOnly && !known.ReadOnlyNonRecursive && !known.ReadOnlyForceRecursive;
            mount.BindOptions = known with
            {
                CreateMountpoint = known.CreateMountpoint || (api < CreateMountpointSince && bind.CreateMountpoint),
                ReadOnlyNonRecursive = (keepsRecursion ? bind : known).ReadOnlyNonRecursive,
                ReadOnlyForceRecursive = (keepsRecursion ? bind : known).ReadOnlyForceRecursive,
            };
        }
        return mount;
    }
}
