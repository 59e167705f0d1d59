using System.Security.Cryptography;
using System.Text;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Kubernetes.Translation;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Plans <c>helm install</c> or <c>helm upgrade</c>. Helm hooks become jobs with dependencies, so the managers
/// run them in order without a client. Pure.</summary>
/// <remarks>No release record is stored. Instead, labels hold a digest of the manifests, and these rules apply:
/// 1. The action is install until the install hooks have completed, and afterwards while the digest is unchanged.
///    Otherwise the action is upgrade. The action selects the hooks, such as pre-install and post-install.
/// 2. A hook runs once for the install, or once per upgrade to a new digest. A hook that has failed runs again.
/// 3. The digest misses some changes. The caller detects them with <see cref="NeedsUpgrade"/>, and then plans a second
///    time. That second plan is always an upgrade, and runs its hooks.</remarks>
internal sealed class HelmRelease
{
    private const string RunIdLabel = "com.swarmnet.manifest.run";

    private readonly NamespacePlan _namespace;
    private readonly Dictionary<string, ServiceDto> _existing;
    private readonly string _digest = "";
    private readonly bool _forcesUpgrade;
    private readonly string _action = HelmHook.Upgrade;
    private readonly bool _isAlreadyDeployed;

    /// <param name="firstAttempt">the first plan, if this is the second one (rule 3)</param>
    public HelmRelease(NamespacePlan ns, StackState state, HelmRelease? firstAttempt = null)
    {
        (_namespace, _forcesUpgrade) = (ns, firstAttempt is not null);
        _existing = state.Services.Where(service => StackNames.Of(service) == ns.Stack.Name)
            .ToDictionary(service => service.Spec.Name!, StringComparer.Ordinal);
        Plan = ns.Stack with { IsFromManifests = true };
        if (ns.Hooks.IsEmpty)
            return;
        var deployed = DeployedServicesInManifests();
        var isFirstInstall = _existing.Count == 0 || deployed.Exists(IsUnfinishedInstallHook);
        if (!isFirstInstall)
            Plan = KeepDataOfHooks(Plan, state);
        if (!Plan.Services.Any(IsHookJob))
            return;
        // After a first attempt, the caller has pinned the images in the specs, which would change the digest.
        _digest = firstAttempt?._digest ?? DigestOf(Plan);
        var matchesInstall = !_forcesUpgrade && deployed.Count > 0 && deployed.TrueForAll(HasInstallDigest);
        _action = isFirstInstall || matchesInstall ? HelmHook.Install : HelmHook.Upgrade;
        _isAlreadyDeployed = (matchesInstall || AnyHookKeepsItsRun()) && !isFirstInstall;
        Plan = Plan with { Services = [.. ServicesInHookOrder()] };
    }

    public StackPlan Plan { get; }

    /// <summary>Whether this release is already deployed, but something outside its digest has changed.</summary>
    /// <param name="changes">the changes of <see cref="Plan"/>, with their images resolved</param>
    public bool NeedsUpgrade(StackChanges changes) => _isAlreadyDeployed
        && (changes.Secrets.Concat(changes.Configs).Any(change => change.Kind == FileChangeKind.Replace) // new data
            || changes.Names.Any(change => change is { Current: not null, IsChange: true }) // Kubernetes Services
            || changes.Services.Any(TagHasNewDigest) || UsesOutdatedSecretOrConfig(changes));

    /// <summary>A hook's job runs whenever its run ID, a container label, changes. The ID is RELEASE.ITERATION, where
    /// RELEASE is "install" or the digest of an upgrade.</summary>
    private string RunIdOf(string jobName) => RunIdToKeep(jobName)
        ?? $"{ReleaseId}.{(_existing.GetValueOrDefault(jobName)?.JobStatus?.JobIteration.Index ?? 0) + 1}";

    private string ReleaseId => _action == HelmHook.Install ? HelmHook.Install : _digest;

    /// <returns>the deployed job's run ID; null if the hook must run again (rules 2 and 3)</returns>
    private string? RunIdToKeep(string jobName)
    {
        var job = _existing.GetValueOrDefault(jobName);
        var runId = job?.Spec.TaskTemplate?.ContainerSpec?.Labels?.GetValueOrDefault(RunIdLabel) ?? "";
        var ranForThisRelease = !_forcesUpgrade && runId.StartsWith(ReleaseId, StringComparison.Ordinal);
        return ranForThisRelease && OutcomeOf(job) != "failed" ? runId : null;
    }

    private bool AnyHookKeepsItsRun() => HookJobsOf($"pre-{_action}").Concat(HookJobsOf($"post-{_action}"))
        .Any(hook => RunIdToKeep(hook.Spec.Name!) is not null);

    /// <summary>Detects an earlier deployment that rotated a secret or config, but did not update its users.</summary>
    private static bool UsesOutdatedSecretOrConfig(StackChanges changes)
    {
        var currentIds = changes.Secrets.Concat(changes.Configs).Select(file => file.Current?.Id).ToHashSet();
        return changes.Services.SelectMany(change => SpecContainers.Containers(change.Current?.Spec.TaskTemplate))
            .SelectMany(container => (container.Secrets ?? []).Select(secret => secret.SecretId)
                .Concat((container.Configs ?? []).Select(config => config.ConfigId)))
            .Any(id => !currentIds.Contains(id));
    }

    private static bool TagHasNewDigest(ServiceChange change) => change.Current is { } current
        && current.Spec.TaskTemplate.Containers().Zip(change.Desired.TaskTemplate.Containers()).Any(pair =>
            pair.First.Image?.Split('@') is [_, var oldDigest] && pair.Second.Image?.Split('@') is [_, var newDigest]
            && oldDigest != newDigest);

    /// <summary>Excludes the values of secrets, which a reader of the label could otherwise guess.</summary>
    private static string DigestOf(StackPlan plan)
    {
        var parts = plan.Services.Select(service => ServiceClient.ToJson(service.Spec)!.ToJsonString())
            .Concat(plan.ServiceNames.Select(name => name.Spec.Name))
            .Concat(plan.Secrets.Concat(plan.Configs).Select(file => file.Name));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))), 0, 8);
    }

    private static string? OutcomeOf(ServiceDto? job) => job?.JobStatus?.Runs is [.., var last] ? last.Outcome : null;

    private static PlannedService WithLabel(PlannedService service, string label, string value) => service with
    {
        Spec = service.Spec with { Labels = Sorted(service.Spec.Labels).SetItem(label, value) },
    };

    private static ImmutableSortedDictionary<string, string> Sorted(IReadOnlyDictionary<string, string>? labels) =>
        labels!.ToImmutableSortedDictionary(StringComparer.Ordinal);

    /// <summary>The deployed services that are still in the manifests. Others have an older release's labels.</summary>
    private List<ServiceDto> DeployedServicesInManifests()
    {
        var kindsAndNames = Plan.Services.Select(service => StackNames.OriginOf(service.Spec.Labels)).ToHashSet();
        return [.. _existing.Values.Where(service => kindsAndNames.Contains(StackNames.OriginOf(service.Spec.Labels)))];
    }

    private bool HasInstallDigest(ServiceDto service) =>
        service.Spec.Labels!.GetValueOrDefault(WorkloadLabels.Install) == _digest;

    private bool IsUnfinishedInstallHook(ServiceDto service) => service.Spec.Labels!.ContainsKey(WorkloadLabels.Install)
        && service.Spec.Labels.TryGetValue(WorkloadLabels.Hook, out var phase)
        && HookOf(service.Spec.Labels)?.Events.Contains(phase) == true && OutcomeOf(service) != "complete";

    private HelmHook? HookOf(IReadOnlyDictionary<string, string>? labels) =>
        _namespace.Hooks.GetValueOrDefault(StackNames.OriginOf(labels) ?? ""); // by the Kind/name of the manifest

    private bool IsHookJob(PlannedService service) => HookOf(service.Spec.Labels) is not null
        && service.Spec.Mode?.ReplicatedJob is not null
        && ServiceOptions.Schedule.Read(service.Spec.Labels).Length == 0;

    /// <summary>Secrets and configs that are hooks keep their stored data: charts generate a password once.</summary>
    private StackPlan KeepDataOfHooks(StackPlan plan, StackState state) =>
        plan with { Secrets = KeepData(plan.Secrets, state.Secrets), Configs = KeepData(plan.Configs, state.Configs) };

    private ImmutableArray<PlannedFile> KeepData(ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> stored)
    {
        var storedNames = stored.Select(file => file.Spec.Name).ToHashSet(StringComparer.Ordinal);
        // Without a create request, a secret or config counts as external, so the deployment leaves it unchanged.
        return [.. planned.Select(file => IsStoredHook(file) ? file with { Request = null } : file)];

        bool IsStoredHook(PlannedFile file) => file.Request is { Templating: null }
            && HookOf(file.Request.Labels) is not null && storedNames.Contains(file.Name);
    }

    /// <summary>Orders the pre-hooks, the workloads and the post-hooks. Each job is sent before the services that
    /// depend on it, so that its previous run cannot satisfy their dependency.</summary>
    private IEnumerable<PlannedService> ServicesInHookOrder()
    {
        string[] dependencies = [];
        foreach (var hook in HookJobsOf($"pre-{_action}"))
        {
            yield return WithDependencies(hook, dependencies);
            dependencies = [$"{hook.Spec.Name}:completed"];
        }
        var workloads = Plan.Services.RemoveAll(IsHookJob);
        // A long-running hook, such as a database, serves the hook jobs and so must not wait for them.
        foreach (var workload in workloads)
            yield return WithDependencies(workload, HookOf(workload.Spec.Labels) is null ? dependencies : []);
        var nonJobs = workloads.Where(item => item.Spec.Mode?.ReplicatedJob is null).Select(item => item.Spec.Name!);
        dependencies = [.. dependencies.Concat(nonJobs).Take(Core.Model.StartOrder.MaxServices)];
        foreach (var hook in HookJobsOf($"post-{_action}"))
        {
            yield return WithDependencies(hook, dependencies);
            dependencies = [$"{hook.Spec.Name}:completed"];
        }
    }

    private PlannedService WithDependencies(PlannedService service, string[] awaited)
    {
        if (_action == HelmHook.Install)
            service = WithLabel(service, WorkloadLabels.Install, _digest);
        var label = ServiceOptions.DependsOn.Label;
        if (service.Spec.Labels!.GetValueOrDefault(label) is { Length: > 0 } declared)
            awaited = [declared, .. awaited];
        return awaited.Length == 0 ? service : WithLabel(service, label, string.Join(',', awaited));
    }

    private IEnumerable<PlannedService> HookJobsOf(string phase) => Plan.Services
        .Where(service => IsHookJob(service) && HookOf(service.Spec.Labels)!.Events.Contains(phase))
        .OrderBy(service => HookOf(service.Spec.Labels)!.Weight).ThenBy(service => service.Key, StringComparer.Ordinal)
        .Select(service => service with { Spec = ForPhase(service.Spec, phase) });

    private ServiceSpecDto ForPhase(ServiceSpecDto spec, string phase)
    {
        // A hook that runs both before and after the workloads needs two jobs, and so a second name.
        var isSecondJob = phase == $"post-{_action}" && HookOf(spec.Labels)!.Events.Contains($"pre-{_action}");
        var name = isSecondJob ? ObjectNames.OfService($"{spec.Name}-post") : spec.Name!;
        var container = spec.TaskTemplate!.ContainerSpec!;
        return spec with
        {
            Name = name,
            // An expired job would block the services that wait for it, and the next deployment would repeat it.
            Labels = Sorted(spec.Labels).SetItem(WorkloadLabels.Hook, phase).Remove(ServiceOptions.TimeToLive.Label),
            TaskTemplate = spec.TaskTemplate with
            {
                ContainerSpec = container with { Labels = Sorted(container.Labels).SetItem(RunIdLabel, RunIdOf(name)) },
            },
        };
    }
}
