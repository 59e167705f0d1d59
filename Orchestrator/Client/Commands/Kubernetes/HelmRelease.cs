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
    private readonly string _digest = "";
    private readonly bool _isAlreadyDeployed;

    /// <param name="firstAttempt">an earlier plan for which <see cref="NeedsUpgrade"/> returned true</param>
    public HelmRelease(NamespacePlan ns, StackState state, HelmRelease? firstAttempt = null)
    {
        var existing = state.Services.Where(service => StackNames.Of(service) == ns.Stack.Name)
            .ToDictionary(service => service.Spec.Name!, StringComparer.Ordinal);
        Plan = ns.Stack with { IsFromManifests = true };
        if (ns.Hooks.IsEmpty)
            return;
        var hooks = new ChartHooks(ns);
        var deployed = StillInManifests(existing.Values);
        var isFirstInstall = existing.Count == 0 || deployed.Exists(hooks.IsUnfinishedInstallHook);
        if (!isFirstInstall)
            Plan = hooks.KeepStoredData(Plan, state);
        if (!Plan.Services.Any(hooks.IsHookJob))
            return;

        // After a first attempt, the caller has pinned the images in the specs, which would change the digest.
        _digest = firstAttempt?._digest ?? ManifestDigest.Of(Plan);
        var forcesUpgrade = firstAttempt is not null;
        var repeatsInstall = !forcesUpgrade && deployed.Count > 0 && deployed.TrueForAll(HasInstallLabel);
        var isInstall = isFirstInstall || repeatsInstall;

        var runIds = new HookRunIds(existing, releaseId: isInstall ? HelmHook.Install : _digest, forcesUpgrade);
        var order = new HookOrder(Plan, hooks, isInstall ? HelmHook.Install : HelmHook.Upgrade, runIds);
        _isAlreadyDeployed = !isFirstInstall && (repeatsInstall || order.HookJobNames().Any(runIds.IsUpToDate));
        var services = isInstall ? order.Services().Select(WithInstallLabel) : order.Services();
        Plan = Plan with { Services = [.. services] };
    }

    public StackPlan Plan { get; }

    /// <summary>Whether this release is already deployed, but something outside its digest has changed.</summary>
    /// <param name="changes">the changes of <see cref="Plan"/>, with their images resolved</param>
    public bool NeedsUpgrade(StackChanges changes) => _isAlreadyDeployed && ManifestDigest.MissesAnyOf(changes);

    /// <summary>The deployed services that are still in the manifests. Others have an older release's labels.</summary>
    private List<ServiceDto> StillInManifests(IEnumerable<ServiceDto> existing)
    {
        var kindsAndNames = Plan.Services.Select(service => StackNames.OriginOf(service.Spec.Labels)).ToHashSet();
        return [.. existing.Where(service => kindsAndNames.Contains(StackNames.OriginOf(service.Spec.Labels)))];
    }

    private PlannedService WithInstallLabel(PlannedService service) =>
        HookOrder.WithLabel(service, WorkloadLabels.Install, _digest);

    private bool HasInstallLabel(ServiceDto service) =>
        service.Spec.Labels!.GetValueOrDefault(WorkloadLabels.Install) == _digest;
}
