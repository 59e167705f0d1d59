using Orchestrator.Client.Kubernetes.Translation;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Turns Helm hooks into jobs with dependencies, so the managers run them in order without a client.</summary>
/// <param name="action">"install" or "upgrade"; it selects the hooks, such as pre-install and post-install</param>
internal sealed class HookOrder(StackPlan plan, ChartHooks hooks, string action, HookRunIds runIds)
{
    /// <summary>Orders the pre-hooks, the workloads and the post-hooks. Each job is sent before the services that
    /// depend on it, so that its previous run cannot satisfy their dependency.</summary>
    public IEnumerable<PlannedService> Services()
    {
        string[] dependencies = [];
        foreach (var hook in HookJobsOf($"pre-{action}"))
        {
            yield return WithDependencies(hook, dependencies);
            dependencies = [$"{hook.Spec.Name}:completed"];
        }
        var workloads = plan.Services.RemoveAll(hooks.IsHookJob);
        // A long-running hook, such as a database, serves the hook jobs and so must not wait for them.
        foreach (var workload in workloads)
            yield return WithDependencies(workload, hooks.HookOf(workload.Spec.Labels) is null ? dependencies : []);
        var nonJobs = workloads.Where(item => item.Spec.Mode?.ReplicatedJob is null).Select(item => item.Spec.Name!);
        dependencies = [.. dependencies.Concat(nonJobs).Take(StartOrder.MaxServices)];
        foreach (var hook in HookJobsOf($"post-{action}"))
        {
            yield return WithDependencies(hook, dependencies);
            dependencies = [$"{hook.Spec.Name}:completed"];
        }
    }

    public bool HasUpToDateJob => HookJobsOf($"pre-{action}").Concat(HookJobsOf($"post-{action}"))
        .Any(hook => runIds.IsUpToDate(hook.Spec.Name!));

    public static PlannedService WithLabel(PlannedService service, string label, string value) => service with
    {
        Spec = service.Spec with { Labels = Sorted(service.Spec.Labels).SetItem(label, value) },
    };

    private static PlannedService WithDependencies(PlannedService service, string[] awaited)
    {
        var label = ServiceOptions.DependsOn.Label;
        if (service.Spec.Labels!.GetValueOrDefault(label) is { Length: > 0 } declared)
            awaited = [declared, .. awaited];
        return awaited.Length == 0 ? service : WithLabel(service, label, string.Join(',', awaited));
    }

    private IEnumerable<PlannedService> HookJobsOf(string phase) => plan.Services
        .Where(service => hooks.IsHookJob(service) && hooks.HookOf(service.Spec.Labels)!.Events.Contains(phase))
        .OrderBy(service => hooks.HookOf(service.Spec.Labels)!.Weight)
        .ThenBy(service => service.Key, StringComparer.Ordinal)
        .Select(service => service with { Spec = ForPhase(service.Spec, phase) });

    private ServiceSpecDto ForPhase(ServiceSpecDto spec, string phase)
    {
        // A hook that runs both before and after the workloads needs two jobs, and so a second name.
        var isSecondJob = phase == $"post-{action}" && hooks.HookOf(spec.Labels)!.Events.Contains($"pre-{action}");
        var name = isSecondJob ? ObjectNames.OfService($"{spec.Name}-post") : spec.Name!;
        var container = spec.TaskTemplate!.ContainerSpec!;
        var containerLabels = Sorted(container.Labels).SetItem(HookRunIds.Label, runIds.Of(name));
        return spec with
        {
            Name = name,
            // An expired job would block the services that wait for it, and the next deployment would repeat it.
            Labels = Sorted(spec.Labels).SetItem(WorkloadLabels.Hook, phase).Remove(ServiceOptions.TimeToLive.Label),
            TaskTemplate = spec.TaskTemplate with { ContainerSpec = container with { Labels = containerLabels } },
        };
    }

    private static ImmutableSortedDictionary<string, string> Sorted(IReadOnlyDictionary<string, string>? labels) =>
        labels!.ToImmutableSortedDictionary(StringComparer.Ordinal);
}
