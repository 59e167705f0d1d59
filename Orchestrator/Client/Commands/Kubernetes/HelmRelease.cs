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

/// <summary>
/// Plans <c>helm install</c> or <c>helm upgrade</c> without a release record: labels hold a digest of the files, so the
/// same files give the same plan. It is an install until the install hooks have completed, or while the digest is the
/// installed one. Hooks become jobs, ordered through dependencies, which the managers enforce without a client. Pure.
/// </summary>
internal sealed class HelmRelease
{
    /// <summary>On the container of a hook, so that a new value runs it again.</summary>
    private const string RunLabel = "com.swarmnet.manifest.run";

    private readonly NamespacePlan _namespace;
    private readonly Dictionary<string, ServiceDto> _live;
    private readonly string _digest = "";
    private readonly string _action = HelmHook.Upgrade;
    private readonly bool _forcesUpgrade;
    private readonly bool _isInstalling;
    private readonly bool _repeatsRelease;

    /// <param name="firstAttempt">an earlier plan whose <see cref="NeedsUpgrade"/> is true; forces an upgrade</param>
    public HelmRelease(NamespacePlan ns, StackState state, HelmRelease? firstAttempt = null)
    {
        (_namespace, _forcesUpgrade) = (ns, firstAttempt is not null);
        _live = state.Services.Where(service => StackNames.Of(service) == ns.Stack.Name)
            .ToDictionary(service => service.Spec.Name!, StringComparer.Ordinal);
        Plan = ns.Stack with { IsFromManifests = true };
        if (ns.Hooks.IsEmpty)
            return;
        var deployed = ServicesInFiles();
        _isInstalling = _live.Count == 0 || deployed.Exists(IsUnfinishedInstallHook);
        if (!_isInstalling)
            Plan = WithExistingHookData(state);
        if (!Plan.Services.Any(IsHookJob))
            return;
        _digest = firstAttempt?._digest ?? DigestOf(Plan); // the earlier attempt has pinned the images of the plan
        var repeatsInstall = !_forcesUpgrade && deployed.Count > 0 && deployed.TrueForAll(HasInstallDigest);
        if (_isInstalling || repeatsInstall)
            _action = HelmHook.Install;
        _repeatsRelease = repeatsInstall || ReusesHookRun();
        Plan = Plan with { Services = [.. ServicesInHookOrder()] };
    }

    public StackPlan Plan { get; }

    /// <summary>The plan repeats the last release, but changes something that the digest does not cover: the value of
    /// a secret or config, a setting of a Service, or the image behind a tag.</summary>
    /// <param name="steps">the steps of <see cref="Plan"/>, with their images resolved</param>
    public bool NeedsUpgrade(StackSteps steps) => _repeatsRelease && !_isInstalling && HasChangesOutsideDigest(steps);

    private static bool HasChangesOutsideDigest(StackSteps steps) =>
        steps.Secrets.Concat(steps.Configs).Any(step => step.Kind == FileStepKind.Replace)
        || steps.Names.Any(step => step is { Before: not null, IsChange: true })
        || steps.Services.Any(HasNewImage) || UsesOldVersions(steps);

    /// <summary>A deployment was interrupted between a rotation and the update of its services.</summary>
    private static bool UsesOldVersions(StackSteps steps)
    {
        var current = steps.Secrets.Concat(steps.Configs).Select(file => file.Before?.Id).ToHashSet();
        return steps.Services.SelectMany(step => SpecContainers.Containers(step.Before?.Spec.TaskTemplate))
            .SelectMany(item => (item.Secrets ?? []).Select(secret => secret.SecretId)
                .Concat((item.Configs ?? []).Select(config => config.ConfigId)))
            .Any(id => !current.Contains(id));
    }

    private static bool HasNewImage(ServiceStep step) => step.Before is { } before
        && before.Spec.TaskTemplate.Containers().Zip(step.Wanted.TaskTemplate.Containers()).Any(pair =>
            pair.First.Image?.Split('@') is [_, var old] && pair.Second.Image?.Split('@') is [_, var next]
            && old != next);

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

    /// <summary>Omits services that the files no longer have, which keep the labels of an earlier release.</summary>
    private List<ServiceDto> ServicesInFiles()
    {
        var origins = Plan.Services.Select(service => StackNames.OriginOf(service.Spec.Labels)).ToHashSet();
        return _live.Values.Where(service => origins.Contains(StackNames.OriginOf(service.Spec.Labels))).ToList();
    }

    private bool HasInstallDigest(ServiceDto service) =>
        service.Spec.Labels!.GetValueOrDefault(WorkloadLabels.Install) == _digest;

    private bool ReusesHookRun() => HookJobsOf($"pre-{_action}").Concat(HookJobsOf($"post-{_action}"))
        .Any(hook => ReusableRunId(hook.Spec.Name!) is not null);

    private bool IsUnfinishedInstallHook(ServiceDto service) => service.Spec.Labels!.ContainsKey(WorkloadLabels.Install)
        && service.Spec.Labels.TryGetValue(WorkloadLabels.Hook, out var phase)
        && HookOf(service.Spec.Labels)?.Events.Contains(phase) == true && OutcomeOf(service) != "complete";

    private HelmHook? HookOf(IReadOnlyDictionary<string, string>? labels) =>
        _namespace.Hooks.GetValueOrDefault(StackNames.OriginOf(labels) ?? "");

    private bool IsHookJob(PlannedService service) => HookOf(service.Spec.Labels) is not null
        && service.Spec.Mode?.ReplicatedJob is not null
        && ServiceOptions.Schedule.Read(service.Spec.Labels).Length == 0;

    /// <summary>Keeps existing secrets and configs that are hooks: charts generate a password only once.</summary>
    private StackPlan WithExistingHookData(StackState state) => Plan with
    {
        Secrets = KeepHookData(Plan.Secrets, state.Secrets), Configs = KeepHookData(Plan.Configs, state.Configs),
    };

    private ImmutableArray<PlannedFile> KeepHookData(
        ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> existing)
    {
        var names = existing.Select(file => file.Spec.Name).ToHashSet(StringComparer.Ordinal);
        return [.. planned.Select(file => IsKept(file) ? file with { Request = null } : file)];

        bool IsKept(PlannedFile file) => file.Request is { Templating: null }
            && HookOf(file.Request.Labels) is not null && names.Contains(file.Name);
    }

    /// <summary>Pre-hooks, workloads, post-hooks. Awaited jobs are sent first, so that no old run counts.</summary>
    private IEnumerable<PlannedService> ServicesInHookOrder()
    {
        string[] previous = [];
        foreach (var hook in HookJobsOf($"pre-{_action}"))
        {
            yield return WithDependencies(hook, previous);
            previous = [$"{hook.Spec.Name}:completed"];
        }
        var workloads = Plan.Services.RemoveAll(IsHookJob);
        // A long-running hook, such as a database, serves the hook jobs and so must not wait for them.
        foreach (var workload in workloads)
            yield return WithDependencies(workload, HookOf(workload.Spec.Labels) is null ? previous : []);
        var servers = workloads.Where(item => item.Spec.Mode?.ReplicatedJob is null).Select(item => item.Spec.Name!);
        previous = [.. previous.Concat(servers).Take(Core.Model.StartOrder.MaxServices)];
        foreach (var hook in HookJobsOf($"post-{_action}"))
        {
            yield return WithDependencies(hook, previous);
            previous = [$"{hook.Spec.Name}:completed"];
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
        // A hook for both phases needs two jobs, and so a second name.
        var isSecondRun = phase == $"post-{_action}" && HookOf(spec.Labels)!.Events.Contains($"pre-{_action}");
        var name = isSecondRun ? ObjectNames.OfService($"{spec.Name}-post") : spec.Name!;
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

    private string RunIdPrefix => _action == HelmHook.Install ? HelmHook.Install : _digest;

    /// <summary>The release (install, or an upgrade's digest), then the job's next iteration.</summary>
    private string RunIdOf(string name) => ReusableRunId(name)
        ?? $"{RunIdPrefix}.{(_live.GetValueOrDefault(name)?.JobStatus?.JobIteration.Index ?? 0) + 1}";

    /// <returns>the job's current <see cref="RunLabel"/>; null if the hook needs a new run</returns>
    private string? ReusableRunId(string name)
    {
        var job = _live.GetValueOrDefault(name);
        var last = job?.Spec.TaskTemplate?.ContainerSpec?.Labels?.GetValueOrDefault(RunLabel) ?? "";
        var isSameRelease = !_forcesUpgrade && last.StartsWith(RunIdPrefix, StringComparison.Ordinal);
        return isSameRelease && OutcomeOf(job) != "failed" ? last : null;
    }
}
