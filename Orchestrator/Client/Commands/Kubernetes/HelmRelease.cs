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
    private readonly StackPlan _basePlan; // its hook jobs are not yet selected and ordered
    private readonly NamespaceObjectsDto _stored;
    private readonly string _digest;
    private readonly ReleaseKind _kind;

    public HelmRelease(NamespacePlan ns, NamespaceObjectsDto state)
    {
        var stack = ns.Stack;
        (_hooks, _stored) = (new ChartHooks(ns), state);
        _deployed = state.Services.Where(service => StackNames.Of(service) == stack.Name)
            .ToDictionary(service => service.Spec.Name!, StringComparer.Ordinal);
        _digest = ManifestDigest.Of(stack);
        _kind = KindOf(stack);
        // Secrets and configs that are hooks keep their stored data, because a chart generates a password only once.
        _basePlan = _kind == ReleaseKind.FirstInstall ? stack : _hooks.KeepStoredData(stack, state);
    }

    private enum ReleaseKind { FirstInstall, RepeatedInstall, Upgrade }

    public bool MayNeedUpgrade => HasHookJobs && RepeatsLastRelease();

    private bool HasHookJobs => _basePlan.Services.Any(_hooks.IsHookJob);

    public StackPlan Plan()
    {
        if (!HasHookJobs)
            return _basePlan;
        return _kind == ReleaseKind.Upgrade ? PlanUpgrade(rerunsHooks: false) : PlanInstall();
    }

    /// <summary>Whether <see cref="Plan"/> would skip hooks that must run. The digest covers neither a secret's value
    /// nor the image behind a tag, so after such a change the manifests look deployed already. The caller must then use
    /// <see cref="PlanUpgrade"/>, and rerun the hooks.</summary>
    /// <param name="changes">the preview of <see cref="Plan"/></param>
    public bool NeedsUpgrade(NamespacePlanDto changes) =>
        MayNeedUpgrade && ManifestDigest.MissesAnyOf(changes, _basePlan, _stored);

    public StackPlan PlanUpgrade(bool rerunsHooks) =>
        _basePlan with { Services = [.. OrderOf(HelmHook.Upgrade, releaseId: _digest, rerunsHooks).Services()] };

    private StackPlan PlanInstall()
    {
        var services = OrderOf(HelmHook.Install, releaseId: HelmHook.Install, rerunsHooks: false).Services()
            .Select(service => HookOrder.WithLabel(service, WorkloadLabels.Install, _digest));
        return _basePlan with { Services = [.. services] };
    }

    /// <summary>A hook runs once per release ID: an install hook only once, and an upgrade hook per digest.</summary>
    private HookOrder OrderOf(string action, string releaseId, bool rerunsHooks) =>
        new(_basePlan, _hooks, action, new HookRunIds(_deployed, releaseId, rerunsHooks));

    /// <summary>An upgrade is repeated if one of its hook jobs has already been started for this digest.</summary>
    private bool RepeatsLastRelease() => _kind == ReleaseKind.Upgrade
        ? OrderOf(HelmHook.Upgrade, releaseId: _digest, rerunsHooks: false).HasUpToDateJob
        : _kind == ReleaseKind.RepeatedInstall;

    private ReleaseKind KindOf(StackPlan stack)
    {
        // An origin is the Kind/name of a service's manifest. A service whose manifest is gone has the labels of an
        // older release, and does not count.
        var origins = stack.Services.Select(service => StackNames.OriginOf(service.Spec.Labels)).ToHashSet();
        var kept = _deployed.Values.Where(item => origins.Contains(StackNames.OriginOf(item.Spec.Labels))).ToList();
        if (_deployed.Count == 0 || kept.Exists(_hooks.IsUnfinishedInstallHook))
            return ReleaseKind.FirstInstall;
        var installDigests = kept.Select(service => service.Spec.Labels!.GetValueOrDefault(WorkloadLabels.Install));
        return installDigests.Distinct().SequenceEqual([_digest]) ? ReleaseKind.RepeatedInstall : ReleaseKind.Upgrade;
    }
}
