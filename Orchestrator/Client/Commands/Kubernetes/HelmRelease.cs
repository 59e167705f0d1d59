using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Chooses between <c>helm install</c> and <c>helm upgrade</c>, and plans that action. Pure.</summary>
/// <remarks>Unlike Helm, swarmnet stores no release record. Instead, an install labels each service with the digest of
/// the manifests. Deploying the same manifests again repeats the install, so that no upgrade hook runs.</remarks>
internal sealed class HelmRelease
{
    private readonly ChartHooks _hooks;
    private readonly Dictionary<string, ServiceDto> _deployed;
    private readonly StackPlan _unordered; // the plan before its hook jobs get their dependencies
    private readonly string _digest;
    private readonly ReleaseKind _kind;

    public HelmRelease(NamespacePlan ns, StackState state)
    {
        var stack = ns.Stack with { IsFromManifests = true };
        _hooks = new ChartHooks(ns);
        _deployed = state.Services.Where(service => StackNames.Of(service) == stack.Name)
            .ToDictionary(service => service.Spec.Name!, StringComparer.Ordinal);
        _digest = ManifestDigest.Of(stack); // now, because the caller later pins the images in these specs
        _kind = KindOf(stack);
        _unordered = _kind == ReleaseKind.FirstInstall ? stack : _hooks.KeepStoredData(stack, state);
    }

    private enum ReleaseKind { FirstInstall, RepeatedInstall, Upgrade }

    private bool HasHookJobs => _unordered.Services.Any(_hooks.IsHookJob);

    public StackPlan Plan()
    {
        if (!HasHookJobs)
            return _unordered;
        return _kind == ReleaseKind.Upgrade ? PlanUpgrade(rerunsHooks: false) : PlanInstall();
    }

    /// <summary>Whether these manifests are already deployed, so that <see cref="Plan"/> would run no hook again,
    /// although something has changed that the digest does not cover, such as a secret's value or the image behind a
    /// tag. The caller must then use <see cref="PlanUpgrade"/> instead, and rerun the hooks.</summary>
    /// <param name="changes">the changes of <see cref="Plan"/>, with their images resolved</param>
    public bool NeedsUpgrade(StackChanges changes) =>
        HasHookJobs && IsAlreadyDeployed() && ManifestDigest.MissesAnyOf(changes);

    public StackPlan PlanUpgrade(bool rerunsHooks) =>
        _unordered with { Services = [.. OrderOf(HelmHook.Upgrade, _digest, rerunsHooks).Services()] };

    private StackPlan PlanInstall()
    {
        var services = OrderOf(HelmHook.Install, releaseId: HelmHook.Install, rerunsHooks: false).Services()
            .Select(service => HookOrder.WithLabel(service, WorkloadLabels.Install, _digest));
        return _unordered with { Services = [.. services] };
    }

    private HookOrder OrderOf(string action, string releaseId, bool rerunsHooks) =>
        new(_unordered, _hooks, action, new HookRunIds(_deployed, releaseId, rerunsHooks));

    private bool IsAlreadyDeployed() => _kind == ReleaseKind.Upgrade
        ? OrderOf(HelmHook.Upgrade, _digest, rerunsHooks: false).HasUpToDateJob
        : _kind == ReleaseKind.RepeatedInstall;

    private ReleaseKind KindOf(StackPlan stack)
    {
        // Services that are no longer in the manifests have the labels of an older release, and do not count.
        var origins = stack.Services.Select(service => StackNames.OriginOf(service.Spec.Labels)).ToHashSet();
        var kept = _deployed.Values.Where(item => origins.Contains(StackNames.OriginOf(item.Spec.Labels))).ToList();
        if (_deployed.Count == 0 || kept.Exists(_hooks.IsUnfinishedInstallHook))
            return ReleaseKind.FirstInstall;
        var installDigests = kept.Select(service => service.Spec.Labels!.GetValueOrDefault(WorkloadLabels.Install));
        return installDigests.Distinct().SequenceEqual([_digest]) ? ReleaseKind.RepeatedInstall : ReleaseKind.Upgrade;
    }
}
