using System.Runtime.CompilerServices;
using Orchestrator.Core.Guesses;
using Orchestrator.Core.Model;

namespace Orchestrator.Core.StoredData;

/// <summary>Version 0.5 stores and sends no defaults. Its revisions and assignments get those that it would apply, so
/// that an upgrade changes no protection. Pure.</summary>
public static class UnstoredDefaults
{
    private static readonly ConditionalWeakTable<ServiceSpec, ResolvedDefaults> Cache = [];

    public static ResolvedDefaults Of(ServiceSpec spec) => Cache.GetValue(spec, Resolve);

    private static ResolvedDefaults Resolve(ServiceSpec spec)
    {
        var current = ImageDefaults.Of(spec);
        if (ReferenceEquals(current, ResolvedDefaults.None))
            return current;
        return current with
        {
            StopGrace = ImageDefaults.StopGraceOf(spec.Template.Container),
            StartPeriod = current.HasStartPeriodInUpdates ? current.StartPeriod : null,
            Claims = current.Claims.RemoveAll(claim => claim.Scope == ClaimScope.Service),
            Group = current.Group is { } group ? group with { IgnoresTargets = true } : null,
        };
    }
}
