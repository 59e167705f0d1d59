using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>Adapts the specs that a stack revision has recorded to the current state, for a rollback. Networks, secrets
/// and configs ("files") may have other IDs by now, and some settings are never rolled back. Pure.</summary>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class RollbackTarget(StateSnapshot state, StackRevision revision)
{
    public SkippedJobs Jobs { get; } = new(state, revision);

    public static string KindOf(RecordedFile file) => file.IsSecret ? StackChangeDto.Secret : StackChangeDto.Config;

    public SecretOrConfig? CurrentVersionOf(RecordedFile file) => Named(file.Name, file.IsSecret);

    /// <returns>the recorded version; null if a user has removed it</returns>
    public SecretOrConfig? RecordedVersionOf(RecordedFile file) =>
        FileVersions.Find(state, file.Id) ?? StackRetention.FindRetained(state, revision.Stack, file.Id)?.File;

    public ServiceNameSpec Resolve(ServiceNameSpec name) =>
        name with { Network = new NetworkId(ResolveNetwork(name.Network.Value)) };

    /// <summary>The ForceUpdate counter and an autoscaled service's replica count are not rolled back.</summary>
    public ServiceSpec Resolve(ServiceSpec spec)
    {
        var current = state.ServiceNamed(spec.Name);
        var secrets = spec.Template.AllSecrets();
        spec = ServiceFiles.MapReferences(spec, file => file with { Id = ResolveFile(file, secrets.Contains(file)) });
        spec = UserCertificates.KeepRenewed(state, spec, current?.Spec ?? spec);
        var labels = WithoutUnmetDependencies(spec);
        // Do not restore the install label of an upgraded chart: its next deployment could repeat the install hooks.
        if (current?.Spec.Labels.ContainsKey(WorkloadLabels.Install) != true)
            labels = labels.Remove(WorkloadLabels.Install);
        spec = spec with
        {
            Labels = labels,
            Template = spec.Template with
            {
                Networks =
                    [.. spec.Template.Networks.Select(item => item with { Network = ResolveNetwork(item.Network) })],
                ForceUpdate = (current?.Spec ?? spec).Template.ForceUpdate,
            },
        };
        spec = current is null ? spec : ManualRules.AfterRollback(current, spec).Spec;
        spec = MaintenancePages.KeepManual(current, spec); // maintenance mode that a user has turned on stays on
        return AutoscaledReplicas.ToStore(current, spec, isRollback: current is not null);
    }

    /// <summary>Removes the dependencies on skipped jobs that have not completed, such as a hook that has failed or was
    /// pruned. These jobs do not run again, so the service would wait forever.</summary>
    private ImmutableSortedDictionary<string, string> WithoutUnmetDependencies(ServiceSpec spec)
    {
        var awaited = ServiceOptions.DependsOn.Of(spec);
        var kept = awaited.RemoveAll(dependency => dependency.Condition == StartCondition.Completed
            && !HasCompleted(dependency.Service) && IsSkipped(dependency.Service));
        if (kept.Length == awaited.Length)
            return spec.Labels;
        var label = ServiceOptions.DependsOn.Label;
        return kept.IsEmpty ? spec.Labels.Remove(label) : spec.Labels.SetItem(label, string.Join(',', kept));

        bool HasCompleted(string name) =>
            state.ServiceNamed(name) is { } job && StartConditions.HasReached(state, job, StartCondition.Completed);

        bool IsSkipped(string name) => revision.Services.Any(job => job.Spec.Name == name && Jobs.IsSkipped(job.Spec));
    }

    /// <returns>the network's current ID; its name if it no longer exists, so that the error can show it</returns>
    private string ResolveNetwork(string id)
    {
        if (state.Network(new NetworkId(id)) is not null
            || revision.Networks.FirstOrDefault(network => network.Id.Value == id) is not { } recorded)
            return id;
        return state.NetworkNamed(recorded.Spec.Name)?.Key ?? recorded.Spec.Name;
    }

    /// <summary>Uses the current version of the secret or config, unless the service referenced a different version
    /// than the stack recorded.</summary>
    private FileId ResolveFile(FileReference reference, bool isSecret)
    {
        var recorded = revision.Files.FirstOrDefault(file => file.Name == reference.Name && file.IsSecret == isSecret);
        var keepsVersion = recorded is null ? reference.IsPinned : recorded.Id != reference.Id;
        return keepsVersion && FileVersions.Find(state, reference.Id) is not null
            ? reference.Id
            : Named(reference.Name, isSecret)?.Id ?? reference.Id;
    }

    private SecretOrConfig? Named(string name, bool isSecret) =>
        isSecret ? state.SecretNamed(name) : state.ConfigNamed(name);
}
