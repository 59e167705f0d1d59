using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Turns services with <c>x-swarmnet-pod</c> into containers in their owner's tasks.</summary>
internal static class ServicePod
{
    public const string Key = "x-swarmnet-pod";

    private static readonly string[] TaskKeys =
    [
        "dns", "dns_opt", "dns_search", "expose", "extra_hosts", "hostname", "logging", "networks", "pid", "platform",
        "ports", "scale", "sysctls", "volumes_from", ServiceAutoscaling.Key,
    ];

    private static readonly string[] TaskDeployKeys =
        ["endpoint_mode", "mode", "placement", "replicas", "restart_policy", "rollback_config", "update_config"];

    /// <param name="builtImage">the image that the owner builds, if any</param>
    /// <returns>null if no service joins the owner</returns>
    public static PodDto? Of(string owner, string? builtImage, Stack stack)
    {
        var podContainers = stack.Services.PodContainersOf(owner);
        if (podContainers.Count == 0)
            return null;
        var planned = Sort(podContainers, owner).Select(container => Plan(container, builtImage, stack)).ToList();
        foreach (var duplicates in podContainers.GroupBy(container => container.Name).Where(group => group.Count() > 1))
            duplicates.Last().Service.Error(
                Key, $"another container of {owner} has the name {Excerpt.Of(duplicates.Key)}");
        return new PodDto { Containers = planned };
    }

    /// <summary>Init containers first, then sidecars, in file order, but each after its dependencies.</summary>
    private static List<ComposePodContainer> Sort(IReadOnlyList<ComposePodContainer> podContainers, string owner)
    {
        var services = new OrderedDictionary<string, Section>(StringComparer.Ordinal);
        foreach (var container in podContainers.OrderBy(container => container.Kind != PodContainerDto.Init))
            services[container.Key] = container.Service;
        return ServiceOrder.Sort(services, RejectDependency)
            .ConvertAll(key => podContainers.First(container => container.Key == key));

        void RejectDependency(Section service, string other, SourceLocation location) =>
            service.Error(ServiceOrder.DependsOn, other == owner
                ? $"init containers and sidecars start before {owner}: remove this entry"
                : $"{Excerpt.Of(other)} is not in the pod of {owner}: move this entry to {owner}", location);
    }

    private static PodContainerDto Plan(ComposePodContainer container, string? builtImage, Stack stack)
    {
        var (service, deployment) = (container.Service, new ServiceDeployment(container.Service));
        RejectTaskKeys(container, deployment.Deploy);
        var (spec, options) = ServicePlanner.Container(container.Key, service, stack);
        var labels = deployment.Labels ?? ImmutableSortedDictionary<string, string>.Empty;
        foreach (var label in labels.Keys.Where(label => !PerContainerOptions.Contains(label)))
            deployment.Deploy.Error("labels", $"{Excerpt.Of(label)} {Misplaced(container)}");
        if (ServiceBuild.Of(service, spec.Image, stack) is { } build && build.Image != builtImage)
            service.Error(ServiceBuild.Key,
                $"only the image of {container.Owner} can be built: use that image, or build "
                + "this one with docker and send it with swarmnet image push");
        if (container.Kind == PodContainerDto.Init)
            RejectSidecarOnlyKeys(service, spec);
        var resources = deployment.Resources();
        options = options.SetItems(ServiceTuning.Labels(service, resources, stack.IsCompose)).SetItems(labels);
        var planned = new PodContainerDto
        {
            Name = container.Name, Kind = container.Kind, ContainerSpec = spec, Resources = resources,
            Options = options.IsEmpty ? null : options,
        };
        service.Ignore(StackAliases.ContainerName, $"the container is reached by the names of {container.Owner}");
        service.Ignore(StackAliases.Links, $"set it in service {container.Owner}");
        service.Ignore(ServicePostStart.Key, ServicePostStart.Advice);
        IgnoredKeys.Warn(service);
        deployment.ReportUnknownKeys();
        service.ReportUnknownKeys();
        return planned;
    }

    /// <summary>Rejects task-level keys, except values that give the same behavior under Docker Compose.</summary>
    private static void RejectTaskKeys(ComposePodContainer container, Section deploy)
    {
        var service = container.Service;
        foreach (var key in TaskKeys.Where(service.Has))
            service.Error(key, Misplaced(container));
        foreach (var key in TaskDeployKeys.Where(deploy.Has))
            deploy.Error(key, Misplaced(container));
        if (service.Text("network_mode") is { } mode && mode != $"service:{container.Owner}")
            service.Error("network_mode", Misplaced(container));
        if ((service.Text("restart"), container.Kind) is not ((null, _) or ("no" or "false", PodContainerDto.Init)
            or ("always" or "unless-stopped", PodContainerDto.Sidecar)))
            service.Error("restart", Misplaced(container));
    }

    private static void RejectSidecarOnlyKeys(Section init, ContainerSpecDto spec)
    {
        const string Problem = "does not apply to an init container: remove it, or use kind: sidecar";
        if (spec.Healthcheck?.Test is [not "NONE", ..])
            init.Error("healthcheck", Problem);
        if (init.Has("pre_stop"))
            init.Error("pre_stop", Problem);
    }

    private static string Misplaced(ComposePodContainer container) =>
        $"applies to the whole task, not to one of its containers: set it in service {container.Owner}";
}

/// <summary>A Compose service that runs as an init container or sidecar in the tasks of another, its owner.</summary>
/// <param name="Key">its name in the file</param>
/// <param name="Name">the container name</param>
internal sealed record ComposePodContainer(string Key, Section Service, string Owner, string Kind, string Name)
{
    private const int MaxNameLength = 63;

    /// <returns>null for an ordinary service</returns>
    public static ComposePodContainer? Read(string key, Section service)
    {
        if (service.Child(ServicePod.Key) is not { } pod)
            return null;
        var container = new ComposePodContainer(
            key, service, pod.Text("of") ?? "", pod.Choice("kind", PodContainerDto.Init, PodContainerDto.Sidecar) ?? "",
            pod.Text("name") ?? key.ToLowerInvariant().Replace('_', '-').Replace('.', '-'));
        if (container.Owner.Length == 0 || !pod.Has("kind"))
            pod.Error("of and kind are required, as in { of: web, kind: sidecar }");
        if (container.Name is [] or ['-', ..] or [.., '-'] or { Length: > MaxNameLength } or PodNames.Main
            || !container.Name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-'))
            pod.Error("name", $"\"{Excerpt.Of(container.Name)}\" is not a valid container name: use at most "
                + $"{MaxNameLength} lower-case letters, digits and inner hyphens, and not \"{PodNames.Main}\"");
        pod.ReportUnknownKeys();
        return container;
    }
}
