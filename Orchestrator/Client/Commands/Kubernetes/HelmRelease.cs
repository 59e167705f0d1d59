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
/// run them in order without a client. No release record is stored. Instead, service labels hold a digest of the
/// manifests, so the same manifests give the same plan. A deployment is an install if the install hooks have not
/// completed yet, or if its digest equals that of the install. Any other deployment is an upgrade. Pure.</summary>
internal sealed class HelmRelease
{
    /// <summary>The container label that holds a hook's run ID. Changing the ID runs the hook again.</summary>
    private const string RunLabel = "com.swarmnet.manifest.run";

    private readonly NamespacePlan _namespace;
    private readonly Dictionary<string, ServiceDto> _existing;
    private readonly string _digest = "";
    private readonly bool _forcesUpgrade;

    /// <summary>Install or upgrade. It selects the hooks that run, such as pre-install and post-install.</summary>
    private readonly string _action = HelmHook.Upgrade;

    /// <summary>The plan has the digest of the deployed install or upgrade, so the hooks do not run again.</summary>
    private readonly bool _repeatsRelease;

    /// <param name="firstAttempt">an earlier plan whose <see cref="NeedsUpgrade"/> is true; forces an upgrade</param>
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
        if (!isFirstInstall) // secrets and configs that are hooks keep their data
            Plan = Plan with
            {
                Secrets = KeepData(Plan.Secrets, state.Secrets), Configs = KeepData(Plan.Configs, state.Configs),
            };
        if (!Plan.Services.Any(IsHookJob))
            return;
        // After a first attempt, the caller has pinned the images in the specs, which would change the digest.
        _digest = firstAttempt?._digest ?? DigestOf(Plan);
        var repeatsInstall = !_forcesUpgrade && deployed.Count > 0 && deployed.TrueForAll(HasInstallDigest);
        _action = isFirstInstall || repeatsInstall ? HelmHook.Install : HelmHook.Upgrade;
        _repeatsRelease = (repeatsInstall || HasHookRunForThisRelease()) && !isFirstInstall;
        Plan = Plan with { Services = [.. ServicesInHookOrder()] };
    }

    public StackPlan Plan { get; }

    /// <summary>Whether to plan again as an upgrade. This is needed if the digest is unchanged, but something outside
    /// it has changed: the data of a secret or config, a Service's settings, or the image behind a tag.</summary>
    /// <param name="changes">the changes of <see cref="Plan"/>, with their images resolved</param>
    public bool NeedsUpgrade(StackChanges changes) => _repeatsRelease
        && (changes.Secrets.Concat(changes.Configs).Any(change => change.Kind == FileChangeKind.Replace)
            || changes.Names.Any(change => change is { Current: not null, IsChange: true })
            || changes.Services.Any(HasNewImage) || UsesOutdatedSecretOrConfig(changes));

    /// <summary>Detects an earlier deployment that rotated a secret or config, but did not update its users.</summary>
    private static bool UsesOutdatedSecretOrConfig(StackChanges changes)
    {
        var currentIds = changes.Secrets.Concat(changes.Configs).Select(file => file.Current?.Id).ToHashSet();
        return changes.Services.SelectMany(change => SpecContainers.Containers(change.Current?.Spec.TaskTemplate))
            .SelectMany(container => (container.Secrets ?? []).Select(secret => secret.SecretId)
                .Concat((container.Configs ?? []).Select(config => config.ConfigId)))
            .Any(id => !currentIds.Contains(id));
    }

    private static bool HasNewImage(ServiceChange change) => change.Current is { } current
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
        var origins = Plan.Services.Select(service => StackNames.OriginOf(service.Spec.Labels)).ToHashSet();
        return _existing.Values.Where(service => origins.Contains(StackNames.OriginOf(service.Spec.Labels))).ToList();
    }

    private bool HasInstallDigest(ServiceDto service) =>
        service.Spec.Labels!.GetValueOrDefault(WorkloadLabels.Install) == _digest;

    private bool HasHookRunForThisRelease() => HookJobsOf($"pre-{_action}").Concat(HookJobsOf($"post-{_action}"))
        .Any(hook => ReusableRunId(hook.Spec.Name!) is not null);

    private bool IsUnfinishedInstallHook(ServiceDto service) => service.Spec.Labels!.ContainsKey(WorkloadLabels.Install)
        && service.Spec.Labels.TryGetValue(WorkloadLabels.Hook, out var phase)
        && HookOf(service.Spec.Labels)?.Events.Contains(phase) == true && OutcomeOf(service) != "complete";

    private HelmHook? HookOf(IReadOnlyDictionary<string, string>? labels) =>
        _namespace.Hooks.GetValueOrDefault(StackNames.OriginOf(labels) ?? "");

    private bool IsHookJob(PlannedService service) => HookOf(service.Spec.Labels) is not null
        && service.Spec.Mode?.ReplicatedJob is not null
        && ServiceOptions.Schedule.Read(service.Spec.Labels).Length == 0;

    /// <summary>Keeps existing secrets and configs that are hooks: charts generate a password only once. A null
    /// <c>Request</c> marks the object as external, so the deployment leaves it unchanged.</summary>
    private ImmutableArray<PlannedFile> KeepData(ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> stored)
    {
        var names = stored.Select(file => file.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return [.. planned.Select(file => IsKept(file) ? file with { Request = null } : file)];

        bool IsKept(PlannedFile file) => file.Request is { Templating: null }
            && HookOf(file.Request.Labels) is not null && names.Contains(file.Name);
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
                ContainerSpec = container with { Labels = Sorted(container.Labels).SetItem(RunLabel, RunIdOf(name)) },
            },
        };
    }

    /// <summary>A run ID is this prefix, a dot, and the number of the job's iteration.</summary>
    private string RunIdPrefix => _action == HelmHook.Install ? HelmHook.Install : _digest;

    private string RunIdOf(string name) => ReusableRunId(name)
        ?? $"{RunIdPrefix}.{(_existing.GetValueOrDefault(name)?.JobStatus?.JobIteration.Index ?? 0) + 1}";

    /// <returns>the job's current <see cref="RunLabel"/>; null if the hook needs a new run</returns>
    private string? ReusableRunId(string name)
    {
        var job = _existing.GetValueOrDefault(name);
        var runId = job?.Spec.TaskTemplate?.ContainerSpec?.Labels?.GetValueOrDefault(RunLabel) ?? "";
        var ranForThisRelease = !_forcesUpgrade && runId.StartsWith(RunIdPrefix, StringComparison.Ordinal);
        return ranForThisRelease && OutcomeOf(job) != "failed" ? runId : null;
    }
}
