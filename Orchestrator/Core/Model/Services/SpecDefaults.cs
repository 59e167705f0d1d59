using Orchestrator.Core.Serialization;

namespace Orchestrator.Core.Model;

/// <summary>Fills in a spec's defaults, for clients that request them and for comparing specs. Never store a result:
/// defaults would become settings.</summary>
public static class SpecDefaults
{
    /// <summary>Fills in the values that apply, except for those of <see cref="ResolvedDefaults"/>.</summary>
    public static ServiceSpec Insert(ServiceSpec spec) => Insert(spec, DefaultOrder.Of(spec));

    public static ServiceSpec WithStopGrace(ServiceSpec spec, ResolvedDefaults defaults) =>
        defaults.StopGrace is null ? spec : WithStopGrace(spec, defaults.StopGrace);

    /// <summary>A client may write back a spec that it has read with all defaults filled in. This removes the values
    /// that would then override a default of ours. For example, start-first would stay when a volume is added later,
    /// and let two tasks write to that volume at once.</summary>
    /// <param name="shown">the stored spec as clients read it</param>
    public static ServiceSpec RemoveEchoed(
        ServiceSpec spec, ServiceSpec stored, ServiceSpec shown, ResolvedDefaults defaults)
    {
        if (!Canonical.Same(spec, Insert(spec)))
            return spec;
        var isGraceEchoed = spec.Template.Container.StopGracePeriod == shown.Template.Container.StopGracePeriod;
        if (defaults.StopGrace is not null && isGraceEchoed)
            spec = WithStopGrace(spec, grace: null);
        if (stored is { MayFinish: true, Template.Restart: null }
            && Canonical.Same(spec.Template.Restart!, Insert(stored.Template.Restart)))
            spec = spec with { Template = spec.Template with { Restart = null } }; // or a setup step would repeat
        if (DefaultOrder.Of(stored) != UpdateOrder.StartFirst)
            return spec;
        return spec with
        {
            Update = WithoutEcho(spec.Update!, stored.Update, shown.Update!),
            Rollback = WithoutEcho(spec.Rollback!, stored.Rollback, shown.Rollback!),
        };
    }

    public static TaskTemplate Insert(TaskTemplate template) => template with
    {
        Container = template.Container with
        {
            StopGracePeriod = template.Container.StopGracePeriod ?? Defaults.StopGracePeriod,
            Dns = template.Container.Dns ?? new DnsConfig(),
        },
        Resources = template.Resources ?? new ResourceRequirements(),
        Restart = Insert(template.Restart),
        Placement = template.Placement ?? new Placement(),
    };

    public static EndpointSpec Insert(EndpointSpec? endpoint) =>
        (endpoint ?? new EndpointSpec()) with { Mode = endpoint?.Mode ?? EndpointMode.VirtualIp };

    private static ServiceSpec Insert(ServiceSpec spec, UpdateOrder order) => spec with
    {
        Template = Insert(spec.Template),
        Update = Insert(spec.Update, order),
        Rollback = Insert(spec.Rollback, order),
        Endpoint = Insert(spec.Endpoint),
    };

    private static ServiceSpec WithStopGrace(ServiceSpec spec, TimeSpan? grace) => spec with
    {
        Template = spec.Template with { Container = spec.Template.Container with { StopGracePeriod = grace } },
    };

    private static UpdatePolicy WithoutEcho(UpdatePolicy policy, UpdatePolicy? stored, UpdatePolicy shown) =>
        stored?.Order is null && policy.Order == shown.Order ? policy with { Order = null } : policy;

    private static RestartPolicy Insert(RestartPolicy? policy) => new()
    {
        Condition = policy?.Condition ?? RestartCondition.Any,
        Delay = policy?.Delay ?? Defaults.RestartDelay,
        MaxAttempts = policy?.MaxAttempts ?? 0,
        Window = policy?.Window,
    };

    private static UpdatePolicy Insert(UpdatePolicy? policy, UpdateOrder order) => (policy ?? new UpdatePolicy()) with
    {
        FailureAction = policy?.FailureAction ?? FailureAction.Pause,
        Monitor = policy?.Monitor ?? Defaults.UpdateMonitor,
        Order = policy?.Order ?? order,
    };
}
