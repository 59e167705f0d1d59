using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Finds the services, secrets and configs whose manifests have a <c>helm.sh/hook</c> annotation.</summary>
internal sealed class ChartHooks(NamespacePlan ns)
{
    public HelmHook? HookOf(IReadOnlyDictionary<string, string>? labels) =>
        ns.Hooks.GetValueOrDefault(StackNames.OriginOf(labels) ?? ""); // by the Kind/name of the manifest

    public bool IsHookJob(PlannedService service) => HookOf(service.Spec.Labels) is not null
        && service.Spec.Mode?.ReplicatedJob is not null
        && ServiceOptions.Schedule.Read(service.Spec.Labels).Length == 0;

    /// <summary>Whether an install created this service as a hook job, and its last run has not completed.</summary>
    public bool IsUnfinishedInstallHook(ServiceDto service) => service.Spec.Labels!.ContainsKey(WorkloadLabels.Install)
        && service.Spec.Labels.TryGetValue(WorkloadLabels.Hook, out var phase)
        && HookOf(service.Spec.Labels)?.Events.Contains(phase) == true && HookRunIds.OutcomeOf(service) != "complete";

    /// <summary>Secrets and configs that are hooks keep their stored data: charts generate a password once.</summary>
    public StackPlan KeepStoredData(StackPlan plan, NamespaceObjectsDto state) =>
        plan with { Secrets = KeepData(plan.Secrets, state.Secrets), Configs = KeepData(plan.Configs, state.Configs) };

    private ImmutableArray<PlannedFile> KeepData(ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> stored)
    {
        // Without a create request, a secret or config counts as external, so the deployment leaves it unchanged.
        return [.. planned.Select(file => IsStoredHook(file) ? file with { Request = null } : file)];

        bool IsStoredHook(PlannedFile file) => file.Request is { Templating: null }
            && HookOf(file.Request.Labels) is not null && stored.Any(other => other.Spec.Name == file.Name);
    }
}
