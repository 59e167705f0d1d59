namespace Orchestrator.Core.Model;

/// <summary>Fills in a spec's defaults, for clients that request them and for comparing specs.</summary>
public static class SpecDefaults
{
    /// <summary>For <c>insertDefaults=true</c>. Never store the result: defaults would become settings.</summary>
    public static ServiceSpec Insert(ServiceSpec spec) => spec with
    {
        Template = Insert(spec.Template),
        Update = Insert(spec.Update, DefaultOrder.Of(spec)),
        Rollback = Insert(spec.Rollback, DefaultOrder.Of(spec)),
        Endpoint = Insert(spec.Endpoint),
    };

    public static TaskTemplate Insert(TaskTemplate template) => template with
    {
        Container = template.Container with
        {
            StopGracePeriod = template.Container.StopGracePeriod
                ?? DatabaseImages.DefaultStopGraceOf(template.Container) ?? Defaults.StopGracePeriod,
            Dns = template.Container.Dns ?? new DnsConfig(),
        },
        Resources = template.Resources ?? new ResourceRequirements(),
        Restart = Insert(template.Restart),
        Placement = template.Placement ?? new Placement(),
    };

    public static EndpointSpec Insert(EndpointSpec? endpoint) =>
        (endpoint ?? new EndpointSpec()) with { Mode = endpoint?.Mode ?? EndpointMode.VirtualIp };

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
