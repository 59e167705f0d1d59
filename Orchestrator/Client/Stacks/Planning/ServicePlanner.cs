using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

internal static class ServicePlanner
{
    /// <returns>the services of its <c>pre_start</c> hooks, and then the service itself</returns>
    public static IEnumerable<PlannedService> Plan(string key, Section service, Stack stack)
    {
        StackNaming.CheckName(stack.Naming.HostNameOf(key), service);
        StackNaming.CheckUnique(key, service, stack.Services.Defines);
        var (container, options) = Container(key, service, stack);
        var deployment = new ServiceDeployment(service);
        var connections = ServiceConnections.Of(key, service, stack);
        var order = new ServiceOrder(service, stack);
        var restart = new ServiceRestart(service, deployment, stack.Services.OneShots.Contains(key), stack.IsCompose);
        var resources = deployment.Resources();
        var labels = order.Labels().Concat(connections.Labels).Concat(options).Concat(restart.Labels())
            .Concat(ServicePostStart.Labels(service, deployment, stack))
            .Concat(ServiceTuning.Labels(service, resources, stack.IsCompose));
        if (stack.Semantics == Semantics.Swarm)
            labels = labels.Append(KeyValuePair.Create(LabelNames.Semantics, LabelNames.SwarmSemantics));
        if (UnappliedKeysOf(key, service, stack, connections) is { Length: > 0 } unapplied)
            labels = labels.Append(KeyValuePair.Create(LabelNames.Unapplied, unapplied));
        var spec = new ServiceSpecDto
        {
            Name = stack.Naming.HostNameOf(key),
            Labels = stack.Naming.Label(labels)
                .SetItems(ServiceAutoscaling.Labels(service, deployment.Labels))
                .SetItems(deployment.Labels ?? ImmutableSortedDictionary<string, string>.Empty)
                .SetItem(StackLabels.Image, service.Text("image") ?? container.Image ?? ""),
            TaskTemplate = new TaskSpecDto
            {
                ContainerSpec = container,
                Resources = resources,
                RestartPolicy = restart.Policy,
                Placement = deployment.Placement(),
                Networks = connections.Attachments,
                LogDriver = service.ReadChild("logging", LogDriver),
            },
            Mode = deployment.Mode(),
            UpdateConfig = deployment.Update("update_config", "pause", "continue", "rollback"),
            RollbackConfig = deployment.Update("rollback_config", "pause", "continue"),
            EndpointSpec = new EndpointSpecDto { Mode = deployment.EndpointMode, Ports = connections.Ports },
        };
        restart.WarnIfUnhealthyTaskStaysDown(spec);
        if (stack.IsCompose)
            container.Hostname ??= StackNaming.StableHostnameOf(spec);
        spec.Labels = ServiceDomains.ResolveLabels(spec, service, stack);
        var build = ServiceBuild.Of(service, container.Image, stack);
        spec.TaskTemplate.Pod = ServicePod.Of(key, build?.Image, stack);
        var planned = new PlannedService(key, spec, service.Location)
        {
            Build = build, VolumesFrom = order.InheritedVolumes, RestartsWith = order.RestartsWith(),
            MayFinish = SetupServices.MayFinish(service, stack),
        };
        var withHooks = new ServicePreStart(planned, service, stack).Plan();
        IgnoredKeys.Warn(service);
        deployment.ReportUnknownKeys();
        service.ReportUnknownKeys();
        return withHooks;
    }

    /// <returns>the container spec, and the option labels that the service's keys set</returns>
    public static (ContainerSpecDto Container, ImmutableSortedDictionary<string, string> Options) Container(
        string key, Section service, Stack stack)
    {
        var container = ServiceContainer.Of(key, service, stack);
        container.Secrets = References(stack.Secrets.Of(service, container.User), file =>
            new SecretReferenceDto { SecretName = file.Name, File = file.Target });
        container.Configs = References(stack.Configs.Of(service, container.User), file =>
            new ConfigReferenceDto { ConfigName = file.Name, File = file.Target });
        var security = ServiceSecurity.Of(service, stack.Project.Sources);
        container.Privileges = security.Privileges;
        var options = Pull(service, stack.Builds).Concat(security.Labels).Concat(ServiceHooks.PreStopLabels(service));
        return (container, options.ToImmutableSortedDictionary(StringComparer.Ordinal));
    }

    private static string UnappliedKeysOf(string key, Section service, Stack stack, ServiceConnections connections) =>
        Core.Model.UnappliedKeys.Format(
        [
            .. IsolatingKeys.Of(service), .. connections.UnappliedKeysOf(service, stack),
            .. stack.Services.PodContainersOf(key).SelectMany(container => IsolatingKeys.Of(container.Service)),
        ]);

    private static IReadOnlyList<T>? References<T>(ImmutableArray<NamedFile> files, Func<NamedFile, T> describe) =>
        files.IsEmpty ? null : [.. files.Select(describe)];

    private static IEnumerable<KeyValuePair<string, string>> Pull(Section service, bool builds)
    {
        var policy = service.Text("pull_policy");
        if (policy is "always" or "missing" or "if_not_present" or "never")
            return [KeyValuePair.Create(ServiceOptions.Pull.Label, policy == "if_not_present" ? "missing" : policy)];
        if (policy is not null && !(policy == "build" && builds))
            service.Warning("pull_policy", "has no effect: the supported values are always, missing and never");
        return [];
    }

    private static DriverDto LogDriver(Section logging) =>
        new() { Name = logging.Text("driver"), Options = logging.Map("options") };
}
