using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Computes the changes of an <c>apply</c> or <c>delete</c> in one namespace. It translates the stored
/// Kubernetes objects into the stack "applied" twice: as they are before the command, and after it. Pure.</summary>
/// <remarks>The objects that the command names are sent in full. Any other object gets a three-way merge: the
/// difference between the two translations is applied to its live spec. Each translated service, secret and config has
/// an origin label with the <c>Kind/name</c> of its Kubernetes object.</remarks>
internal sealed class ApplyPlanner
{
    private readonly StackState _live;
    private readonly AppliedPlan _before;
    private readonly AppliedPlan _after;
    private readonly HashSet<string> _inCommand; // the origins of the objects that the command applies or deletes
    private readonly IReadOnlyCollection<string> _deletedOrigins;
    private readonly Func<Manifest?, AppliedPlan> _translateAfterWithout;

    /// <exception cref="ComposeException">an object is invalid, or needs an object that is being deleted</exception>
    public ApplyPlanner(
        string ns, StackState state, IReadOnlyList<Manifest> given, IReadOnlyCollection<string> deletedOrigins)
    {
        (_live, _deletedOrigins) = (state, deletedOrigins);
        _inCommand = [.. given.Select(obj => KubeName.Of(obj).Origin), .. deletedOrigins];
        var stored = StoredObject.In(state); // the manifests of earlier commands
        var external = ExistingObjects.In(ns, state, StackNames.Applied); // usable objects from outside this stack
        _before = AppliedPlan.Of(ns, stored, incoming: [], maySkip: _ => true, external, state.Gateway);
        // A stored workload is orphaned if another command has removed its service. It must not be created again.
        Orphaned = _before.Stack.Services.Where(service => LiveService(service.Spec.Name) is null)
            .Select(service => StackNames.OriginOf(service.Spec.Labels)).OfType<string>().ToImmutableHashSet();
        var kept = stored.Where(obj => !_inCommand.Contains(obj.Origin) && !Orphaned.Contains(obj.Origin));
        // An object that was already invalid is skipped. An object that this command makes invalid is an error.
        _translateAfterWithout = omitted => AppliedPlan.Of(
            ns, kept, incoming: [.. given.Where(obj => obj != omitted)], maySkip: _before.Invalid.ContainsKey,
            external, state.Gateway);
        _after = _translateAfterWithout(null);
        Plan = PlanToSend();
    }

    public ImmutableHashSet<string> Orphaned { get; }

    public StackPlan Plan { get; }

    /// <summary>The quota update, in which -1 removes a limit; null unless the command names a ResourceQuota.</summary>
    public QuotaDto? Quota => !_inCommand.Any(origin => KubeName.OfOrigin(origin)?.Kind == KubeKind.ResourceQuota)
        ? null
        : new QuotaDto
        {
            NanoCpus = LimitUpdate(quota => quota.NanoCpus),
            MemoryBytes = LimitUpdate(quota => quota.MemoryBytes),
            Tasks = LimitUpdate(quota => quota.Tasks),
            Ports = LimitUpdate(quota => quota.Ports),
        };

    /// <summary>The warnings that this command introduces, and one warning per invalid stored object.</summary>
    public IEnumerable<ComposeProblem> NewWarnings(IEnumerable<ComposeFile> givenFiles)
    {
        var earlierCounts = _before.Stack.Warnings.CountBy(warning => warning.Text).ToDictionary();
        var given = givenFiles.ToHashSet();
        // Earlier warnings cancel out equal new ones. The given files sort last, so that their warnings are kept.
        foreach (var warning in _after.Stack.Warnings.OrderBy(warning => given.Contains(warning.Location.Source)))
            if (earlierCounts.GetValueOrDefault(warning.Text) > 0)
                earlierCounts[warning.Text]--;
            else
                yield return warning;
        foreach (var (_, error) in _after.Invalid.OrderBy(pair => pair.Key, StringComparer.Ordinal))
            yield return new(error.Location, $"ignored until it is applied again or deleted: {error.Text}", false);
    }

    /// <summary>Workloads outside the command that would lose a volume or host path that they mount now.</summary>
    public IEnumerable<ServiceSpecDto> StorageChanges => Plan.Services.Select(service => service.Spec)
        .Where(spec => !InCommand(spec.Labels)
            && MountSourcesOf(LiveService(spec.Name)!.Spec).Except(MountSourcesOf(spec)).Any());

    /// <summary>Invalid stored NetworkPolicies, without which a workload would accept every caller.</summary>
    public IEnumerable<string> MissingPolicies => _after.Invalid
        .Where(pair => !Plan.Services.IsEmpty && KubeName.OfOrigin(pair.Key)?.Kind.Name == "NetworkPolicy")
        .Select(pair => $"{pair.Key}: {pair.Value.Text}").Order(StringComparer.Ordinal);

    /// <summary>Whether a PVC uses the PersistentVolume: without it, translation fails or mounts change.</summary>
    public bool Uses(Manifest volume)
    {
        try
        {
            return !Sources(_translateAfterWithout(volume)).SequenceEqual(Sources(_after));
        }
        catch (ComposeException)
        {
            return true;
        }

        static IEnumerable<string?> Sources(AppliedPlan plan) =>
            plan.Stack.Services.SelectMany(service => MountSourcesOf(service.Spec));
    }

    /// <param name="state">the result of <see cref="StackState.CompareSecretsAsync"/> for <see cref="Plan"/></param>
    public StackChanges Diff(StackState state)
    {
        var changes = StackChanges.Diff(Plan, state, prunes: false).WithPruning(_after.Stack, state);
        // Pruning removes everything that the new translation lacks. Keep only the removals that this command causes.
        return changes with
        {
            Removed = changes.Removed.RemoveAll(
                service => !InCommand(service.Spec.Labels) && ServiceBefore(service.Spec.Name) is null),
            RemovedNames = changes.RemovedNames.RemoveAll(
                kubeService => !InCommand(kubeService.Spec.Labels) && KubeServiceBefore(kubeService.Spec.Name) is null),
            RemovedBackups = changes.RemovedBackups.RemoveAll(policy => !_before.Stack.Backups.Any(
                old => old.Policy.Volume == policy.Volume && _inCommand.Contains(old.Origin))),
            RemovedSecrets = SecretsOrConfigsToRemove(changes.RemovedSecrets, state.Secrets),
            RemovedConfigs = SecretsOrConfigsToRemove(changes.RemovedConfigs, state.Configs),
        };
    }

    /// <summary>Prunes only the Secrets and ConfigMaps that the command names, as the translation may omit others.
    /// A deleted object is removed completely, even if a workload still refers to its keys.</summary>
    private ImmutableArray<TaskFileDto> SecretsOrConfigsToRemove(
        ImmutableArray<TaskFileDto> pruned, IReadOnlyList<TaskFileDto> existing) =>
        [.. pruned.Where(item => InCommand(item.Spec.Labels)).Union(existing.Where(BelongsToDeletedObject))];

    private bool BelongsToDeletedObject(TaskFileDto item) => StackNames.Of(item.Spec.Labels) == StackNames.Applied
        && _deletedOrigins.Contains(StackNames.OriginOf(item.Spec.Labels));

    private static IEnumerable<string?> MountSourcesOf(ServiceSpecDto spec) => spec.Mounts()
        .Where(mount => mount.VolumeOptions?.DriverConfig?.Name != PodNames.ScratchDriver)
        .Select(mount => mount.Source).Where(source => source is not null);

    private StackPlan PlanToSend()
    {
        var services = _after.Stack.Services.Select(ToSendOrNull).OfType<PlannedService>().ToImmutableArray();
        var kubeServices = _after.Stack.ServiceNames.RemoveAll(service => !ShouldSend(service.Spec));
        return _after.Stack with
        {
            Services = services,
            ServiceNames = kubeServices,
            Backups = _after.Stack.Backups.RemoveAll(backup => !_inCommand.Contains(backup.Origin)),
            Networks = services.IsEmpty && kubeServices.IsEmpty ? [] : _after.Stack.Networks,
            Secrets = SecretsOrConfigsToSend(
                _after.Stack.Secrets, services, spec => spec.SecretNames(), SpecContainers.UsesSecret),
            Configs = SecretsOrConfigsToSend( // a config is also in use as the gateway's error or maintenance page
                _after.Stack.Configs, services, spec => spec.ConfigNames(), SpecContainers.UsesGatewayPage),
        };
    }

    private PlannedService? ToSendOrNull(PlannedService service)
    {
        if (InCommand(service.Spec.Labels))
            return service;
        var before = ServiceBefore(service.Spec.Name);
        // Never create a service from a stored object alone: a user with fewer permissions may have written it.
        return before is not null && LiveService(service.Spec.Name) is { } live ? Merge(service, before, live) : null;
    }

    /// <summary>Applies the change between the two translations to the live spec; null if nothing changes.</summary>
    private PlannedService? Merge(PlannedService after, PlannedService before, ServiceDto live)
    {
        // A job keeps its template, because a new one would run it again.
        var newSpec = IsOneTimeJob(live) ? after.Spec with { TaskTemplate = before.Spec.TaskTemplate } : after.Spec;
        // If the command applies the autoscaler, compare it with the live service instead of the stored autoscaler.
        var oldSpec = AppliesAutoscalerOf(newSpec) ? WithAutoscalingOf(live.Spec, before.Spec) : before.Spec;
        // To enforce a higher MinReplicas, the spec must be sent without a replica count.
        var raisesMinReplicas = newSpec.Mode is { Replicated.Replicas: null }
            && after.MinReplicas > (before.MinReplicas ?? 0);
        if (!raisesMinReplicas && SpecMerge.AreSame(oldSpec, newSpec))
            return null;
        var merged = SpecMerge.ApplyChanges(live.Spec, oldSpec, newSpec);
        return after with { Spec = raisesMinReplicas ? merged with { Mode = newSpec.Mode } : merged };
    }

    private static bool IsOneTimeJob(ServiceDto service) =>
        service.Spec.Mode is { ReplicatedJob: not null } or { GlobalJob: not null }
        && new KubeWorkload(service).Name.Kind != KubeKind.CronJob;

    private bool AppliesAutoscalerOf(ServiceSpecDto spec) =>
        spec.Labels?.GetValueOrDefault(ManifestLabels.Autoscaler) is { } autoscaler
        && _inCommand.Contains(new KubeName(KubeKind.Autoscaler, autoscaler).Origin);

    private static ServiceSpecDto WithAutoscalingOf(ServiceSpecDto source, ServiceSpecDto spec) => spec with
    {
        Labels = spec.Labels!.Where(label => !IsAutoscaleLabel(label.Key))
            .Concat(source.Labels!.Where(label => IsAutoscaleLabel(label.Key))).ToDictionary(),
    };

    private static bool IsAutoscaleLabel(string label) => label == ManifestLabels.Autoscaler
        || label == AutoscaleOptions.Policy.Label || label == AutoscaleOptions.Query.Label;

    /// <summary>Sends a Kubernetes Service that is in the command, is new, or has changed and still exists.</summary>
    private bool ShouldSend(ServiceNameSpecDto spec) => InCommand(spec.Labels)
        || KubeServiceBefore(spec.Name) is not { } before
        || (!ServiceNameRules.AreSame(before, spec) && _live.Names.Any(live => live.Spec.Name == spec.Name));

    /// <summary>Sends the data of the objects that the command names. Others in use are only referenced.</summary>
    private ImmutableArray<PlannedFile> SecretsOrConfigsToSend(
        ImmutableArray<PlannedFile> planned, ImmutableArray<PlannedService> services,
        Func<ServiceSpecDto, IEnumerable<string>> mountedNamesOf, Func<ServiceSpecDto, string, bool> uses)
    {
        // A spec that was merged with the live service may mount secrets or configs that are in neither translation.
        var references = services.SelectMany(
            service => mountedNamesOf(service.Spec),
            (service, name) => new PlannedFile(name, Request: null, service.Location)).ToList();
        var mountedNames = references.Select(item => item.Name).ToHashSet(StringComparer.Ordinal);
        var needed = planned.Where(item => InCommand(item.Request?.Labels) || IsInUse(item.Name))
            .Select(item => InCommand(item.Request?.Labels) ? item : item with { Request = null });
        return [.. needed.UnionBy(references, item => item.Name)];

        bool IsInUse(string name) => mountedNames.Contains(name) || services.Any(service => uses(service.Spec, name));
    }

    /// <returns>the new limit; -1 if the command removes the limit; null if neither translation has one</returns>
    private long? LimitUpdate(Func<QuotaDto, long?> limitOf) =>
        limitOf(_after.Quota ?? new()) ?? (limitOf(_before.Quota ?? new()) is null ? null : -1);

    private bool InCommand(IReadOnlyDictionary<string, string>? labels) =>
        StackNames.OriginOf(labels) is { } origin && _inCommand.Contains(origin);

    private PlannedService? ServiceBefore(string? name) =>
        _before.Stack.Services.FirstOrDefault(service => service.Spec.Name == name);

    private ServiceNameSpecDto? KubeServiceBefore(string? name) =>
        _before.Stack.ServiceNames.FirstOrDefault(service => service.Spec.Name == name)?.Spec;

    private ServiceDto? LiveService(string? name) => _live.Services
        .FirstOrDefault(service => service.Spec.Name == name && StackNames.Of(service) == StackNames.Applied);
}
