using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class MountValidator
{
    private static readonly string[] Propagations = ["", "private", "rprivate", "shared", "rshared", "slave", "rslave"];

    public static void Check(ImmutableArray<Mount> mounts)
    {
        if (mounts.Length > Limits.Mounts)
            throw ApiException.Bad($"ContainerSpec.Mounts: more than the limit of {Limits.Mounts} mounts");
        var targets = new HashSet<string>(StringComparer.Ordinal);
        foreach (var mount in mounts)
        {
            Check(mount);
            if (!targets.Add(mount.Target.Length > 1 ? mount.Target.TrimEnd('/') : mount.Target))
                throw ApiException.Bad($"ContainerSpec: duplicate mount point: {mount.Target}");
        }
    }

    private static void Check(Mount mount)
    {
        TextChecks.NoNul("ContainerSpec.Mounts", mount.Target);
        TextChecks.NoNul("ContainerSpec.Mounts", mount.Source);
        if (mount.Target.Length == 0)
            throw ApiException.Bad("ContainerSpec.Mounts: a mount has no Target");
        switch (mount.Type)
        {
            case MountType.Bind: Bind(mount); break;
            case MountType.Volume: Volume(mount); break;
            case MountType.Tmpfs: Tmpfs(mount); break;
        }
    }

    private static void Bind(Mount mount)
    {
        if (mount.Volume is not null || mount.Tmpfs is not null)
            throw Invalid(mount, "a bind mount takes BindOptions only");
        if (mount.Source.Length == 0)
            throw Invalid(mount, "a bind mount needs a Source, a path on the host");
        if (!mount.Source.StartsWith('/') && !ContainerValidator.HasTemplate(mount.Source))
            throw Invalid(mount, $"the source '{mount.Source}' of a bind mount is not an absolute path");
        if (!Propagations.Contains(mount.Bind?.Propagation ?? ""))
            throw Invalid(mount, $"unknown propagation '{mount.Bind?.Propagation}'");
    }

    private static void Volume(Mount mount)
    {
        if (mount.Bind is not null || mount.Tmpfs is not null)
            throw Invalid(mount, "a volume takes VolumeOptions only");
        if (mount.Source.StartsWith('/'))
            throw Invalid(mount, $"'{mount.Source}' is not a valid volume name; for a host path use type bind");
        if (mount.IsScratch() && ScratchValidator.ProblemOf(mount) is { } problem)
            throw Invalid(mount, problem);
        TextChecks.Labels("ContainerSpec.Mounts.VolumeOptions.Labels", mount.Volume?.Labels ?? StringMap.Empty);
    }

    private static void Tmpfs(Mount mount)
    {
        if (mount.Bind is not null || mount.Volume is not null)
            throw Invalid(mount, "a tmpfs takes TmpfsOptions only");
        if (mount.Source.Length > 0)
            throw Invalid(mount, "a tmpfs has no Source");
        if (mount.Tmpfs?.SizeBytes < 0)
            throw Invalid(mount, "the size cannot be negative");
        if (mount.Tmpfs?.Flags?.Split(',').FirstOrDefault(flag => !TmpfsFlags.IsValid(flag)) is { } invalid)
            throw Invalid(mount, $"'{invalid}' is not a valid tmpfs option: use {TmpfsFlags.List}");
    }

    private static ApiException Invalid(Mount mount, string problem) =>
        ApiException.Bad($"ContainerSpec.Mounts: mount {mount.Target}: {problem}");
}
