using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>The changes of an <c>apply</c> or <c>delete</c> in one namespace, validated but not yet sent.</summary>
/// <remarks>Kubernetes objects are translated into services, secrets and configs, each labeled with its origin: the
/// object's <c>Kind/name</c>. Each manifest is also stored in a config, like kubectl's last-applied-configuration, for
/// the next command to compare with.</remarks>
/// <param name="configs">the configs that store the applied manifests, by <c>Kind/name</c></param>
internal sealed class AppliedNamespace(
    StackState state, ApplyPlanner planner, NamespaceDeploy deploy, Dictionary<string, TaskFileSpecDto> configs)
{
    private readonly Dictionary<string, StoredObject> _lastApplied =
        StoredObject.In(state).ToDictionary(obj => obj.Origin, StringComparer.Ordinal);

    public NamespaceDeploy Deploy => deploy;

    private ApplyPlanner Planner => planner;

    /// <summary>The <c>Kind/name</c> of every applied object, even if its manifest has not been stored yet.</summary>
    public static IReadOnlySet<string> OriginsIn(StackState state) => DeployedOrigins(state)
        .Concat(StoredObject.In(state).Select(obj => obj.Origin)).ToHashSet(StringComparer.Ordinal);

    public static IEnumerable<IReadOnlyDictionary<string, string>?> LabelsIn(StackState state) =>
        state.Services.Select(service => service.Spec.Labels).Concat(state.Names.Select(name => name.Spec.Labels))
            .Concat(state.Secrets.Concat(state.Configs).Select(file => file.Spec.Labels));

    public static async Task<AppliedNamespace> PreviewApplyAsync(
        Invocation cli, TargetNamespaces targets, string ns, IReadOnlyList<Manifest> applied, CancellationToken ct)
    {
        var isDefined = applied.Any(obj => KubeKind.Of(obj) == KubeKind.Namespace);
        var state = await targets.ReadStateAsync(ns, isDefined, ct);
        var planner = ComposeFiles.Read(cli, () => new ApplyPlanner(ns, state, applied, []), areManifests: true);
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
        return new AppliedNamespace(state, planner, await CheckAsync(targets, ns, state, planner, ct), configs);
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
                    $"claims of the namespaces {string.Join(", ", users.Select(ns => ns.Deploy.Name))} would share "
                    + $"{KubeName.Of(volume)}, so nothing was sent", $"at {volume.Location}",
                    "Give the volume a claimRef with the namespace and name of one claim, and remove its name from "
                    + "the others.");
        }
    }

    public static async Task<AppliedNamespace> PreviewDeleteAsync(
        TargetNamespaces targets, string ns, StackState state, IReadOnlyCollection<string> deletedOrigins,
        CancellationToken ct)
    {
        ApplyPlanner planner;
        try
        {
            planner = new ApplyPlanner(ns, state, [], deletedOrigins);
        }
        catch (ComposeException e)
        {
            throw StackConflicts.InUseError(e.Problems.Where(problem => problem.IsError)
                .Select(problem => $"{problem.Location.Source.Name} would become invalid: {problem.Text}"));
        }
        // If no service changes, the warnings would only report objects that have become unused.
        if (!planner.Plan.Services.IsEmpty)
            ComposeFiles.Warn(targets.In(ns), planner.NewWarnings([]));
        return new AppliedNamespace(state, planner, await CheckAsync(targets, ns, state, planner, ct), configs: []);
    }

    /// <summary>Stores the manifests last, so that a rerun of an interrupted command finds the same changes.</summary>
    public static async Task DeployAsync(
        IReadOnlyList<AppliedNamespace> namespaces, bool isDryRun, CancellationToken ct)
    {
        var deployment = new StackDeployment(
            [.. namespaces.Select(ns => ns.Deploy)], TextWriter.Null, namespaces.SelectMany(ns => ns.ConfigRequests()))
        {
            // The Raft index for optimistic concurrency, requested through a namespace that already exists.
            BaseIndex = isDryRun || namespaces.Count == 0
                ? null
                : await namespaces[0].Deploy.ExistingCli.Api.GetDeploymentBaseIndexAsync(ct),
        };
        await deployment.ValidateAsync(isDryRun, ct);
        if (!isDryRun)
            await deployment.SendAsync(retrier: null, waits: false, ct);
    }

    /// <summary>Adds the removal of services and Kubernetes Services that no apply created.</summary>
    public void AlsoRemove(IEnumerable<ServiceDto> services, IEnumerable<ServiceNameDto> kubeServices) =>
        Deploy.Changes = Deploy.Changes with
        {
            Removed = [.. Deploy.Changes.Removed.Union(services)],
            RemovedNames = [.. Deploy.Changes.RemovedNames.Union(kubeServices)],
        };

    /// <returns>the result as kubectl prints it: created, configured or unchanged</returns>
    public string OutcomeOf(KubeName name)
    {
        if (name.Kind == KubeKind.Namespace)
            return Deploy.IsNew ? "created" : "unchanged";
        var previous = planner.Removed.Contains(name.Origin) ? null : _lastApplied.GetValueOrDefault(name.Origin);
        if (previous is null && !DeployedOrigins(state).Contains(name.Origin))
            return "created";
        return previous?.Has(configs[name.Origin]) == true && !HasChanges(name) ? "unchanged" : "configured";
    }

    private bool HasChanges(KubeName name)
    {
        var changes = Deploy.Changes; // its Names are the Kubernetes Services
        var changedLabels = changes.Services.Where(change => change.IsChange).Select(change => change.Desired.Labels)
            .Concat(changes.Names.Where(change => change.IsChange).Select(change => change.Desired.Labels))
            .Concat(changes.Secrets.Concat(changes.Configs).Where(change => change.Kind != FileChangeKind.None)
                .Select(change => change.Desired?.Labels));
        if (changedLabels.Select(StackNames.OriginOf).Contains(name.Origin))
            return true;
        var changesBackup = Deploy.Plan.Backups.Where(declared => declared.Origin == name.Origin)
            .Any(declared => changes.Backups.Any(change => change.Desired == declared.Policy));
        return changesBackup || (name.Kind == KubeKind.ResourceQuota && Deploy.Quota is not null);
    }

    private static async Task<NamespaceDeploy> CheckAsync(
        TargetNamespaces targets, string ns, StackState state, ApplyPlanner planner, CancellationToken ct)
    {
        if (planner.StorageChanges.ToList() is [_, ..] remounted)
            throw targets.In(ns).Hints.Apply(StackConflicts.StorageChangeError(remounted));
        // The translation omits an invalid NetworkPolicy, so its workloads would accept every caller.
        if (planner.InvalidNetworkPolicies.ToList() is [_, ..] omittedPolicies)
            throw new CliException(
                ExitCode.Conflict, "an applied NetworkPolicy is invalid, so nothing was sent",
                string.Join('\n', omittedPolicies), "Apply a corrected NetworkPolicy, or delete it.");
        state = await state.CompareSecretsAsync(targets.In(ns), planner.Plan, ct);
        return await targets.CheckAsync(ns, planner.Quota, planner.Plan, state, planner.Diff(state), ct);
    }

    private static IEnumerable<string> DeployedOrigins(StackState state) => LabelsIn(state)
        .Where(labels => StackNames.Of(labels) == StackNames.Applied).Select(StackNames.OriginOf).OfType<string>();

    private IEnumerable<StackRequest> ConfigRequests()
    {
        var (api, kind) = (Deploy.Cli.Api, SecretOrConfigClient.Config); // the API calls secrets and configs "files"
        foreach (var (origin, config) in configs)
            if (_lastApplied.GetValueOrDefault(origin) is not { } previous)
                yield return ConfigRequest("create", origin, config, ct => api.CreateFileAsync(kind, config, ct));
            else if (!previous.Has(config))
                yield return ConfigRequest("rotate", origin, config,
                    ct => api.CreateFileVersionAsync(kind, previous.Config.Id, config, deferred: null, ct));
        foreach (var (origin, previous) in _lastApplied)
            if (planner.Removed.Contains(origin) && !configs.ContainsKey(origin))
                yield return ConfigRequest(
                    "remove", origin, null, ct => api.RemoveFileAsync(kind, previous.Config.Id, ct));
    }

    private StackRequest ConfigRequest(
        string verb, string origin, TaskFileSpecDto? config, Func<CancellationToken, Task> send)
    {
        var name = (_lastApplied.GetValueOrDefault(origin)?.Config.Spec ?? config)!.Name!;
        return new(Deploy.Cli, $"{verb} config", name, send)
        {
            Subject = origin, Body = config, Phase = DeploymentPhases.Finish,
            MapError = StackRequest.NeedsAdministrator,
        };
    }
}
