using System.Runtime.CompilerServices;
using Orchestrator.Core.Images;
using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Core.StoredData;

/// <summary>Version 0.5 stores and sends no defaults. Its revisions and assignments get those that it would apply, so
/// that an upgrade changes no protection. Pure.</summary>
/// <remarks>Frozen, together with <see cref="UnstoredDatabase"/>: the result is part of stored revisions, so it must
/// not follow the guesses that admission makes for new ones.</remarks>
public static class UnstoredDefaults
{
    private static readonly ConditionalWeakTable<ServiceSpec, ResolvedDefaults> Cache = [];

    public static ResolvedDefaults Of(ServiceSpec spec) => Cache.GetValue(spec, Resolve);

    private static ResolvedDefaults Resolve(ServiceSpec spec)
    {
        if (!spec.Template.HasMounts() && !ServiceOptions.VolumesFrom.IsSet(spec))
            return ResolvedDefaults.None;
        var container = spec.Template.Container;
        var main = new UnstoredDatabase(container);
        var kindWithData = container.Mounts.IsEmpty ? DatabaseKind.None : main.Kind;
        var hasStartPeriod = kindWithData != DatabaseKind.None && main.StartsServer()
            && container.Health is { StartPeriod.Ticks: 0, Test: not ["NONE", ..] };
        var isGalera = container.Args.Any(argument => argument.StartsWith("--wsrep", StringComparison.Ordinal));
        return new()
        {
            StopGrace = kindWithData == DatabaseKind.Redis && container.StopGracePeriod is null
                ? TimeSpan.FromMinutes(2)
                : null,
            StartPeriod = hasStartPeriod ? TimeSpan.FromMinutes(30) : null,
            HasStartPeriodInUpdates = hasStartPeriod,
            Claims = [.. ClaimsOf(spec, main)],
            Group = spec.Labels.ContainsKey(StackLabels.Namespace) && WritableMounts.Exist(spec.Template)
                ? new() { Name = ImageName.NamesOf(container.Image)[0], IgnoresTargets = true }
                : null,
            MembersCatchUp = main.Kind == DatabaseKind.Postgres || (main.Kind == DatabaseKind.MySql && !isGalera),
        };
    }

    private static IEnumerable<WriterClaim> ClaimsOf(ServiceSpec spec, UnstoredDatabase main)
    {
        var mayWrite = WritableMounts.Exist(spec.Template) || ServiceOptions.VolumesFrom.IsSet(spec);
        if (main.Kind != DatabaseKind.None && mayWrite && !main.OnlyDumps())
            yield return new() { Scope = ClaimScope.Replica };
        if (main.ServerClaim() is { } claim)
            yield return claim with { Scope = spec.Mode.IsJob ? ClaimScope.Replica : ClaimScope.All };
        foreach (var item in spec.Template.PodContainers())
            if (new UnstoredDatabase(item.Container).ServerClaim() is { } ofPod)
                yield return ofPod with { Container = item.Name };
    }
}
