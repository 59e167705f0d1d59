using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The changes of an <c>apply</c> or <c>delete</c> in one namespace, not yet sent.</summary>
/// <remarks>Kubernetes objects are translated into services, secrets and configs, each labeled with its origin: the
/// object's <c>Kind/name</c>. Each manifest is also stored in a config, like kubectl's last-applied-configuration, for
/// the next command to compare with.</remarks>
/// <param name="configs">the configs that store the applied manifests, by <c>Kind/name</c></param>
internal sealed class AppliedNamespace(
    NamespaceObjectsDto state, ApplyPlanner planner, string name, Dictionary<string, TaskFileSpecDto> configs)
{
    private readonly Dictionary<string, StoredObject> _lastApplied =
        StoredObject.In(state).ToDictionary(obj => obj.Origin, StringComparer.Ordinal);

    private readonly List<RemovalDto> _removals = [.. planner.Removals];
    private NamespacePlanDto _result = new();

    public string Name => name;

    private ApplyPlanner Planner => planner;

    /// <summary>The <c>Kind/name</c> of every applied object, even if its manifest has not been stored yet.</summary>
    public static IReadOnlySet<string> OriginsIn(NamespaceObjectsDto state) => DeployedOrigins(state)
        .Concat(StoredObject.In(state).Select(obj => obj.Origin)).ToHashSet(StringComparer.Ordinal);

    public static IEnumerable<IReadOnlyDictionary<string, string>?> LabelsIn(NamespaceObjectsDto state) =>
        state.Services.Select(service => service.Spec.Labels)
            .Concat(state.ServiceNames.Select(name => name.Spec.Labels))
            .Concat(state.Secrets.Concat(state.Configs).Select(file => file.Spec.Labels));

    public static AppliedNamespace ForApply(
        Invocation cli, TargetNamespaces targets, string ns, IReadOnlyList<Manifest> applied)
    {
        var isDefined = applied.Any(obj => KubeKind.Of(obj) == KubeKind.Namespace);
        var state = targets.ObjectsIn(ns, isDefined);
        var planner = ComposeFiles.Read(
            cli, () => new ApplyPlanner(ns, state, targets.Gateway, applied, []), areManifests: true);
        ComposeFiles.Warn(cli, planner.NewWarnings(applied.Select(obj => obj.Location.Source)));
        var configs = new Dictionary<string, TaskFileSpecDto>(StringComparer.Ordinal);
        // A Namespace's manifest is not stored, because that config would keep the namespace from being removed.
        foreach (var obj in applied.Where(obj => KubeKind.Of(obj) != KubeKind.Namespace))
        {
            var config = configs[KubeName.Of(obj).Origin] = StoredObject.RequestFor(obj);
            if (config.Data?.Length >= TaskFileSpecDto.ConfigBytes)
                throw CliException.Usage(
                    $"{KubeName.Of(obj)} is too large: it must be smaller than {TaskFileSpecDto.ConfigBytes} bytes",
                    $"at {obj.Location}");
        }
        return new AppliedNamespace(state, Check(targets.In(ns), planner), ns, configs);
    }

    /// <summary>Rejects a PersistentVolume that several namespaces claim. The translator cannot detect that,
    /// because it sees one namespace at a time.</summary>
    public static void RejectSharedVolumes(IReadOnlyList<AppliedNamespace> namespaces, IEnumerable<Manifest> applied)
    {
        if (namespaces.Count <= 1)
            return;
        foreach (var volume in applied.Where(obj => KubeKind.Of(obj) == KubeKind.PersistentVolume))
        {
            var users = namespaces.Where(ns => ns.Planner.ClaimsVolume(volume)).ToList();
            if (users.Count > 1)
                throw new CliException(ExitCode.Conflict,
                    $"claims of the namespaces {string.Join(", ", users.Select(ns => ns.Name))} would share "
                    + $"{KubeName.Of(volume)}, so nothing was sent", $"at {volume.Location}",
                    "Give the volume a claimRef with the namespace and name of one claim, and remove its name from "
                    + "the others.");
        }
    }

    public static AppliedNamespace ForDelete(
        TargetNamespaces targets, string ns, NamespaceObjectsDto state, IReadOnlyCollection<string> deletedOrigins)
    {
        ApplyPlanner planner;
        try
        {
            planner = new ApplyPlanner(ns, state, targets.Gateway, [], deletedOrigins);
        }
        catch (ComposeException e)
        {
            var reasons = e.Problems.Where(problem => problem.IsError)
                .Select(problem => $"{problem.Location.Source.Name} would become invalid: {problem.Text}");
            throw new CliException(
                ExitCode.Conflict, "objects that would be removed are still needed, so nothing was sent",
                string.Join('\n', reasons),
                "Change or delete the objects that need them first, or in the same command.");
        }
        // If no service changes, the warnings would only report objects that have become unused.
        if (!planner.Plan.Services.IsEmpty)
            ComposeFiles.Warn(targets.In(ns), planner.NewWarnings([]));
        return new AppliedNamespace(state, Check(targets.In(ns), planner), ns, configs: []);
    }

    public static async Task DeployAsync(
        TargetNamespaces targets, List<AppliedNamespace> namespaces, bool isDryRun, CancellationToken ct)
    {
        if (namespaces.Count == 0)
            return;
        var document = await targets.DocumentAsync(namespaces.ConvertAll(ns => ns.ToDto(!targets.Exists(ns.Name))), ct);
        var sender = targets.Sender(namespaces.Select(ns => ns.Name));
        var plan = await DeploymentClient.SendAsync(sender, StackNames.Applied, document, !isDryRun, ct);
        foreach (var (ns, result) in namespaces.Zip(plan.Namespaces))
        {
            ns._result = result;
            if (isDryRun)
                DeploymentOutput.WriteMessages(targets.In(ns.Name), result);
            else
                new DeploymentOutput(targets.In(ns.Name), result)
                    .Write(TextWriter.Null, hasHeading: false, waits: false);
        }
    }

    /// <summary>Adds the removal of services and Kubernetes Services that no apply created.</summary>
    public void AlsoRemove(IEnumerable<ServiceDto> services, IEnumerable<ServiceNameDto> names)
    {
        _removals.AddRange(ApplyScope.RemovalsOf(StackChangeDto.Service, services.Select(one => one.Spec.Name)));
        _removals.AddRange(ApplyScope.RemovalsOf(StackChangeDto.ServiceName, names.Select(one => one.Spec.Name)));
    }

    /// <returns>the result as kubectl prints it: created, configured or unchanged</returns>
    public string OutcomeOf(KubeName kube)
    {
        if (kube.Kind == KubeKind.Namespace)
            return _result.Changes.Any(one => one is { Kind: StackChangeDto.Namespace, Action: StackChangeDto.Create })
                ? "created"
                : "unchanged";
        var previous = planner.Removed.Contains(kube.Origin) ? null : _lastApplied.GetValueOrDefault(kube.Origin);
        if (previous is null && !DeployedOrigins(state).Contains(kube.Origin))
            return "created";
        return previous?.Has(configs[kube.Origin]) == true && !HasChanges(kube) ? "unchanged" : "configured";
    }

    private bool HasChanges(KubeName kube) => _result.Changes
        .Where(change => change.IsChange() && change.Action != StackChangeDto.Remove)
        .Any(change => change.Kind == StackChangeDto.Namespace
            ? kube.Kind == KubeKind.ResourceQuota
            : OriginOf(change.Kind, change.Name, planner.Plan) == kube.Origin);

    private static string? OriginOf(string kind, string item, StackPlan plan) => kind switch
    {
        StackChangeDto.BackupPolicy => plan.Backups.First(backup => backup.Policy.Volume == item).Origin,
        StackChangeDto.Service => StackNames.OriginOf(plan.Services.First(one => one.Spec.Name == item).Spec.Labels),
        StackChangeDto.ServiceName =>
            StackNames.OriginOf(plan.ServiceNames.First(one => one.Spec.Name == item).Spec.Labels),
        _ => StackNames.OriginOf((kind == StackChangeDto.Secret ? plan.Secrets : plan.Configs)
            .FirstOrDefault(file => file.Name == item)?.Request?.Labels),
    };

    private static ApplyPlanner Check(Invocation cli, ApplyPlanner planner)
    {
        if (planner.StorageChanges.ToList() is [_, ..] remounted)
            throw cli.Hints.Apply(new CliException(
                ExitCode.Conflict, $"{StorageChange.Problem(remounted)}, so nothing was sent", StorageChange.Cause,
                StorageChange.Fix(remounted)));
        // The translation omits an invalid NetworkPolicy, so its workloads would accept every caller.
        if (planner.InvalidNetworkPolicies.ToList() is [_, ..] omittedPolicies)
            throw new CliException(
                ExitCode.Conflict, "an applied NetworkPolicy is invalid, so nothing was sent",
                string.Join('\n', omittedPolicies), "Apply a corrected NetworkPolicy, or delete it.");
        return planner;
    }

    private static IEnumerable<string> DeployedOrigins(NamespaceObjectsDto state) => LabelsIn(state)
        .Where(labels => StackNames.Of(labels) == StackNames.Applied).Select(StackNames.OriginOf).OfType<string>();

    private DesiredNamespaceDto ToDto(bool isNew)
    {
        var desired = StackDocument.Of(planner.Plan);
        var obsolete = _lastApplied.Where(pair => planner.Removed.Contains(pair.Key) && !configs.ContainsKey(pair.Key))
            .Select(pair => pair.Value.Config.Spec.Name);
        var manifests = configs.Values.Select(spec => new DesiredFileDto { Name = spec.Name!, Spec = spec });
        return desired with
        {
            Name = name,
            Create = isNew,
            Quota = planner.Quota,
            Configs = [.. desired.Configs, .. manifests],
            Removals = [.. _removals, .. ApplyScope.RemovalsOf(StackChangeDto.Config, obsolete)],
        };
    }
}
