using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Computes the changes of an <c>apply</c> or <c>delete</c> in one namespace. It translates the stored
/// Kubernetes objects into the stack "applied" twice: as they are before the command, and after it. Pure.</summary>
/// <remarks>An origin is the <c>Kind/name</c> of a Kubernetes object. <see cref="ApplyScope"/> limits the second
/// translation to the changes that the command causes.</remarks>
internal sealed class ApplyPlanner
{
    private readonly ManifestInput _input; // has the objects that the command applies
    private readonly List<StoredObject> _kept; // the stored objects that the command neither replaces nor removes
    private readonly AppliedPlan _before;
    private readonly AppliedPlan _after;
    private readonly ApplyScope _scope;

    /// <exception cref="ComposeException">an object is invalid, or needs an object that is being deleted</exception>
    public ApplyPlanner(
        string ns, NamespaceObjectsDto state, GatewayPortsDto gateway, IReadOnlyList<Manifest> given,
        IReadOnlyCollection<string> deletedOrigins)
    {
        var stored = StoredObject.In(state); // the manifests of earlier commands
        _input = new ManifestInput
        {
            Stack = StackNames.Applied, Namespace = ns, Manifests = [.. given], IsIncremental = true,
            Existing = ExistingObjects.In(ns, state, StackNames.Applied), Gateway = gateway,
        };
        _before = AppliedPlan.Of(_input with { Manifests = [] }, stored, maySkip: _ => true);
        _scope = new ApplyScope(state, _before.Stack, given, deletedOrigins);
        // A stored workload whose service another command has removed must not be created again.
        Removed = _before.Stack.Services.Where(service => _scope.LiveService(service.Spec.Name) is null)
            .Select(service => StackNames.OriginOf(service.Spec.Labels)).OfType<string>()
            .Concat(deletedOrigins).ToHashSet();
        _kept = [.. stored.Where(obj => !_scope.Origins.Contains(obj.Origin) && !Removed.Contains(obj.Origin))];
        _after = TranslateAfter(_input);
        Plan = _scope.PlanToSend(_after.Stack);
    }

    /// <summary>The origin of each applied object that is being deleted, or whose service is gone.</summary>
    public IReadOnlySet<string> Removed { get; }

    public StackPlan Plan { get; }

    /// <summary>The quota update, in which -1 removes a limit; null unless the command names a ResourceQuota.</summary>
    public QuotaDto? Quota => _scope.Origins.Any(origin => KubeName.OfOrigin(origin)?.Kind == KubeKind.ResourceQuota)
        ? new QuotaDto
        {
            NanoCpus = LimitUpdate(quota => quota.NanoCpus),
            MemoryBytes = LimitUpdate(quota => quota.MemoryBytes),
            Tasks = LimitUpdate(quota => quota.Tasks),
            Ports = LimitUpdate(quota => quota.Ports),
        }
        : null;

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
        .Where(spec => !_scope.InCommand(spec.Labels)
            && MountSourcesOf(_scope.LiveService(spec.Name)!.Spec).Except(MountSourcesOf(spec)).Any());

    /// <summary>Invalid stored NetworkPolicies, without which a workload would accept every caller.</summary>
    public IEnumerable<string> InvalidNetworkPolicies => _after.Invalid
        .Where(pair => !Plan.Services.IsEmpty && KubeName.OfOrigin(pair.Key)?.Kind.Name == "NetworkPolicy")
        .Select(pair => $"{pair.Key}: {pair.Value.Text}").Order(StringComparer.Ordinal);

    /// <summary>Whether a PVC uses the PersistentVolume: without it, translation fails or mounts change.</summary>
    public bool ClaimsVolume(Manifest volume)
    {
        try
        {
            var without = TranslateAfter(_input with { Manifests = _input.Manifests.RemoveAll(obj => obj == volume) });
            return !Sources(without).SequenceEqual(Sources(_after));
        }
        catch (ComposeException)
        {
            return true;
        }

        static IEnumerable<string?> Sources(AppliedPlan plan) =>
            plan.Stack.Services.SelectMany(service => MountSourcesOf(service.Spec));
    }

    public IEnumerable<RemovalDto> Removals => _scope.Removals(_after.Stack);

    /// <summary>Skips an object that was already invalid. One that this command makes invalid is an error.</summary>
    private AppliedPlan TranslateAfter(ManifestInput input) =>
        AppliedPlan.Of(input, _kept, maySkip: _before.Invalid.ContainsKey);

    private static IEnumerable<string?> MountSourcesOf(ServiceSpecDto spec) =>
        spec.Mounts().Where(mount => !mount.IsScratch()).Select(mount => mount.Source).OfType<string>();

    /// <returns>the new limit; -1 if the command removes the limit; null if neither translation has one</returns>
    private long? LimitUpdate(Func<QuotaDto, long?> limitOf) =>
        limitOf(_after.Quota ?? new()) ?? (limitOf(_before.Quota ?? new()) is null ? null : -1);
}
