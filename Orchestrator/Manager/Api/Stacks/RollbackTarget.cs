using Orchestrator.Contracts;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Api.Stacks;

/// <summary>The stack revision to which a rollback returns. Maps its recorded specs to the current IDs of networks,
/// secrets and configs ("files"), and selects the jobs that must not rerun (Helm hooks, migrations). Pure.</summary>
/// <param name="state">the view of the stack's namespace</param>
internal sealed class RollbackTarget(StateSnapshot state, StackRevision revision)
{
    /// <summary>The jobs whose completion a recorded or current spec awaits with <c>depends_on</c>.</summary>
    private HashSet<string> AwaitedJobs => field ??=
    [
        .. revision.Services.SelectMany(service => new[] { service.Spec, state.ServiceNamed(service.Spec.Name)?.Spec })
            .OfType<ServiceSpec>().SelectMany(spec => ServiceOptions.DependsOn.Of(spec))
            .Where(dependency => dependency.Condition == StartCondition.Completed)
            .Select(dependency => dependency.Service),
    ];

    public static string KindOf(RecordedFile file) => file.IsSecret ? StackChangeDto.Secret : StackChangeDto.Config;

    /// <summary>Like Helm, a rollback does not repeat the migrations of an earlier release.</summary>
    public static bool IsHook(ServiceSpec spec) => spec.Labels.ContainsKey(WorkloadLabels.Hook);

    /// <summary>A rollback skips a migration, because an old one often fails on a newer schema, or reverts it. It does
    /// run if the target revision failed (it may never have run), or if another version is still pending.</summary>
    public bool IsSkippedMigration(ServiceSpec recorded) =>
        !revision.HasFailed && IsMigration(recorded) && !HasPendingVersion(recorded);

    /// <summary>A skipped migration may finish its present attempt, but is not retried afterwards.</summary>
    /// <returns>the migration's current spec without retries; null if it cannot be retried anyway</returns>
    public ServiceSpec? WithoutRetries(ServiceSpec recorded)
    {
        if (!IsSkippedMigration(recorded) || state.ServiceNamed(recorded.Name) is not { Spec: var spec } current
            || !OneShots.RunsToCompletion(spec) || spec.Template.Restart?.Condition == RestartCondition.None
            || TemplateIdentity.AreSameVersion(spec, recorded) || !state.TasksOf(current.Id).Values
                .Any(task => OneShots.IsMigrating(state, task) || OneShots.IsPendingRetry(task)))
            return null;
        var once = (spec.Template.Restart ?? new()) with { Condition = RestartCondition.None };
        return spec with { Template = spec.Template with { Restart = once } };
    }

    public bool ReplacesPendingMigration(ServiceSpec recorded) => IsMigration(recorded) && HasPendingVersion(recorded);

    public bool IsSkipped(ServiceSpec recorded) =>
        MayBeHook(recorded) || IsSkippedMigration(recorded) || MayRepeatWork(recorded);

    /// <summary>A one-shot that no service awaits, such as an import: it was removed since, or its recorded version
    /// is known to have completed.</summary>
    public bool MayRepeatWork(ServiceSpec recorded)
    {
        if (ServiceOptions.Schedule.IsSet(recorded) || MayBeHook(recorded) || IsMigration(recorded))
            return false;
        if (state.ServiceNamed(recorded.Name) is not { } current)
            return recorded.Mode.IsJob || recorded.Template.Restart?.Condition == RestartCondition.None;
        return !recorded.Mode.IsJob && OneShots.RunsToCompletion(recorded)
            && !TemplateIdentity.AreSameVersion(current.Spec, recorded)
            && state.TasksOf(current.Id).Values.Any(task => task.Status.State == TaskState.Complete
                && TemplateIdentity.AreSameVersion(state.SpecOf(task), recorded));
    }

    /// <summary>Version 0.3 stored a Helm hook as a plain Kubernetes Job, so any removed Job may be one.</summary>
    public bool MayBeHook(ServiceSpec recorded)
    {
        if (IsHook(recorded))
            return true;
        if (state.ServiceNamed(recorded.Name) is { } current)
            return IsHook(current.Spec);
        var isKubernetesJob = recorded.Mode.IsJob && recorded.Labels.ContainsKey(WorkloadLabels.Origin);
        return isKubernetesJob && !ServiceOptions.Schedule.IsSet(recorded);
    }

    public SecretOrConfig? CurrentVersionOf(RecordedFile file) => Named(file.Name, file.IsSecret);

    /// <returns>the recorded version; null if a user has removed it</returns>
    public SecretOrConfig? RecordedVersionOf(RecordedFile file) =>
        FileVersions.Find(state, file.Id) ?? StackRetention.FindRetained(state, revision.Stack, file.Id)?.File;

    public static bool HaveSameContent(SecretOrConfig one, SecretOrConfig other) => one.IsTemplate == other.IsTemplate
        && one.Data.Span.SequenceEqual(other.Data.Span)
        && Canonical.Same(one.Driver ?? new DriverConfig(), other.Driver ?? new DriverConfig());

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
        spec = MaintenancePages.KeepManual(current, spec); // maintenance mode that a user has turned on stays on
        return AutoscaledReplicas.ToStore(state, current, spec, isRollback: current is not null);
    }

    /// <summary>A job whose completion other services wait for, and that is neither a hook nor a cron job.</summary>
    private bool IsMigration(ServiceSpec spec) => !MayBeHook(spec) && !ServiceOptions.Schedule.IsSet(spec)
        && (AwaitedJobs.Contains(spec.Name)
            || (state.ServiceNamed(spec.Name) is { } current && OneShots.IsMigration(state, current)));

    /// <summary>Another version of the service waits for its first run.</summary>
    private bool HasPendingVersion(ServiceSpec recorded)
    {
        if (state.ServiceNamed(recorded.Name) is not { } current
            || TemplateIdentity.AreSameVersion(current.Spec, recorded))
            return false;
        var tasks = state.TasksOf(current.Id).Values.Where(task => task.Revision == current.TemplateRevision).ToList();
        return tasks.Exists(task => task.Desired == TaskState.Ready && !task.Status.State.IsTerminal()
                && !OneShots.IsPendingRetry(task))
            || (tasks.Count == 0 && !current.AwaitedTasks.IsEmpty); // its update waits for other tasks to end
    }

    /// <summary>Removes the dependencies on skipped jobs that have not completed, such as a hook that has failed or was
    /// pruned. These jobs do not run again, so the service would wait forever.</summary>
    private ImmutableSortedDictionary<string, string> WithoutUnmetDependencies(ServiceSpec spec)
    {
        var awaited = ServiceOptions.DependsOn.Of(spec);
        var kept = awaited.RemoveAll(dependency => dependency.Condition == StartCondition.Completed
            && !HasCompleted(dependency.Service) && IsSkippedByName(dependency.Service));
        if (kept.Length == awaited.Length)
            return spec.Labels;
        var label = ServiceOptions.DependsOn.Label;
        var text = string.Join(
            ',', kept.Select(dependency => $"{dependency.Service}:{StartOrder.NameOf(dependency.Condition)}"));
        return kept.IsEmpty ? spec.Labels.Remove(label) : spec.Labels.SetItem(label, text);

        bool HasCompleted(string name) =>
            state.ServiceNamed(name) is { } job && StartGate.HasReached(state, job, StartCondition.Completed);

        bool IsSkippedByName(string name) => revision.Services.Any(job => job.Spec.Name == name && IsSkipped(job.Spec));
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

    /// <summary>Keeps the repository's current credentials, which may have been rotated, and its snapshots.</summary>
    public RecordedBackupPolicy Resolve(RecordedBackupPolicy policy)
    {
        var current = state.All(StoredKinds.BackupPolicies)
            .GetValueOrDefault(BackupPolicy.KeyOf(revision.Namespace, policy.Volume))?.Settings;
        if (current is null || current.Repository.Location != policy.Settings.Repository.Location)
            return policy;
        var retention = Longer(policy.Settings.Retention, current.Retention);
        return policy with
        {
            Settings = policy.Settings with { Repository = current.Repository, Retention = retention },
        };
    }

    private static BackupRetention Longer(BackupRetention one, BackupRetention other) => one.KeepsAll || other.KeepsAll
        ? new()
        : new()
        {
            Last = Math.Max(one.Last, other.Last), Hourly = Math.Max(one.Hourly, other.Hourly),
            Daily = Math.Max(one.Daily, other.Daily), Weekly = Math.Max(one.Weekly, other.Weekly),
            Monthly = Math.Max(one.Monthly, other.Monthly),
        };
}
